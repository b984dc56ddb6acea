package console

import (
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// scanFoundMax is how many affected images the main search shows.
const scanFoundMax = 10

// scannedImages is a page of a list of images.
type scannedImages struct {
	paging

	Rows []scannedRow
}

// pageOfImages returns the page that the request selects.
func (pr *pageRequest) pageOfImages(all []*api.ScannedImage) scannedImages {
	images, p := onePage(pr, all, nil)
	return scannedImages{p, scannedRows(images)}
}

// A scannedRow is an image in a list of all repositories.
type scannedRow struct{ *api.ScannedImage }

func scannedRows(all []*api.ScannedImage) (rows []scannedRow) {
	for _, i := range all {
		rows = append(rows, scannedRow{i})
	}
	return rows
}

// Name returns the image's name with its first tag, or with its short digest.
func (r scannedRow) Name() string {
	if len(r.Tags) > 0 {
		return string(r.Repository) + ":" + human.Tag(r.Tags[0])
	}
	return string(r.Repository) + "@" + human.Digest(r.Digest)
}

// OtherTags returns the tags that Name omits, or "".
func (r scannedRow) OtherTags() string {
	switch len(r.Tags) {
	case 0, 1:
		return ""
	case 2:
		return "also " + human.Tag(r.Tags[1])
	}
	return "also " + human.Tag(r.Tags[1]) + " and " + human.Count(len(r.Tags)-2, "more tag", "more tags")
}

// Link returns the address of the image's page.
func (r scannedRow) Link() string {
	if len(r.Tags) > 0 {
		return imagesRoot + string(r.Repository) + ":" + string(r.Tags[0])
	}
	return imagesRoot + string(r.Repository) + "@" + r.Digest.String()
}

// Cell returns the counts of the findings.
func (r scannedRow) Cell() scanCell {
	return scanCell{State: cellOf(r.ScannedImage).State, Text: r.Summary() + r.FixableText()}
}

// UseText describes the use, or returns "".
func (r scannedRow) UseText() string { return r.Use.Text(time.Now()) }

// scanMatches is the result of a search for a vulnerability or a package.
type scanMatches struct {
	*scanView
	Query string
	scannedImages
}

// findInScans returns the first affected images for the main search, or nil while scans are off.
func (pr *pageRequest) findInScans(text string) *scanMatches {
	s := pr.scanAll(api.ScanQuery{Search: text})
	if s == nil {
		return nil
	}
	return &scanMatches{s, text, scannedImages{Rows: scannedRows(s.Items[:min(len(s.Items), scanFoundMax)])}}
}

// ByID reports whether the search was for a vulnerability.
func (m *scanMatches) ByID() bool { return m.Searched == api.SearchedID }

// Headline returns the result as a sentence. It never says that no image is affected.
func (m *scanMatches) Headline() string {
	switch {
	case m.Error != "":
		return "The packages of the images were not searched."
	case m.UnknownID && m.Database == nil:
		return "There is no database to look up " + m.Query + ". Search for the package instead."
	case m.UnknownID:
		return "The database lacks " + m.Query + ". Check the ID, or search for the package instead."
	case len(m.Items) == 0:
		return "No match for " + m.Query + " in the packages that could be checked."
	}
	used, now := 0, time.Now()
	for _, i := range m.Items {
		if i.Use.MayBeInUse(now) {
			used++
		}
	}
	what := "a package that matches " + m.Query
	if m.ByID() {
		what = m.Query
	}
	return fmt.Sprintf("%s %s; %d in use.", human.Count(len(m.Items), "image has", "images have"), what, used)
}

// Titles describes the most severe vulnerabilities on the page that have a title.
func (m *scanMatches) Titles() (lines []string) {
	var images []*api.ScannedImage
	for _, row := range m.Rows {
		images = append(images, row.ScannedImage)
	}
	all := api.Vulnerabilities(images)
	for _, f := range all {
		if len(lines) == api.TitlesShown {
			return append(lines, "And "+human.Count(len(all)-len(lines), "more vulnerability", "more vulnerabilities")+".")
		}
		if f.Title != "" {
			lines = append(lines, f.ID+": "+f.Title)
		}
	}
	return lines
}

// Unchecked reports whether the search can have missed images that the Security page lists.
func (s *scanView) Unchecked() bool {
	return s.Images.Incomplete+s.Images.Pending+s.Images.Unassessed > 0
}
