package cli

import (
	"cmp"
	"io"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

// These limits apply to a table unless it is wide.
const (
	unassessedShown = 10 // items
	titleShown      = 50 // characters
)

func scanRows(w io.Writer, q api.ScanQuery, r api.ScanReport, wide bool) {
	covered := r.Images.String()
	switch {
	case r.UnknownID:
	case q.ID+q.Package != "":
		scanMatchRows(w, q, r.Items, wide)
		scanTitleRows(w, r.Items, wide)
		if r.Images.Incomplete+r.Images.Pending+r.Images.Unassessed > 0 {
			covered += "; skerry scan lists them"
		}
	case q.Repository == "":
		scanListRows(w, r.Items, wide)
	case len(r.Items) > 0:
		for _, p := range r.Items[0].Platforms {
			scanPlatformRows(w, p, wide)
		}
	}
	cmdutil.Row(w, "Database", r.Age(time.Now()))
	if q.Repository == "" {
		cmdutil.Row(w, "Covered", covered)
		return
	}
	for _, i := range r.Items {
		cmdutil.Row(w, "Image", string(i.Repository)+"@"+i.Digest.String())
		cmdutil.Row(w, "Coverage", i.CoverageText())
		if q.ID+q.Package != "" && i.Unassessed > 0 {
			cmdutil.Row(w, "Not assessed", cmdutil.Count(i.Unassessed, "item"))
		}
		if len(i.AbsentPlatforms) > 0 {
			cmdutil.Row(w, "Not stored", strings.Join(i.AbsentPlatforms, ", ")+" (not scanned)")
		}
		cmdutil.Row(w, "Use", scanUseText(i.Use))
	}
}

func scanListRows(w io.Writer, all []*api.ScannedImage, wide bool) {
	cmdutil.Row(w, "IMAGE", "COVERAGE", "FINDINGS", "USE")
	for _, i := range all {
		for _, name := range scannedNames(i, wide) {
			cmdutil.Row(w, name, i.CoverageText(), i.Summary()+i.FixableText(), scanUseText(i.Use))
		}
	}
	cmdutil.Row(w)
}

func scanMatchRows(w io.Writer, q api.ScanQuery, all []*api.ScannedImage, wide bool) {
	defer cmdutil.Row(w)
	if !anyMatch(all) {
		cmdutil.Row(w, "No match for "+cmp.Or(q.ID, q.Package)+" in the packages that could be checked.")
		if q.ID == "" && q.Search != "" {
			cmdutil.Row(w, "Titles and nicknames are not searched. Use an ID, or the name of one package.")
		}
		return
	}
	write := func(image, pkg, version, fixedIn, use, path string) {
		cells := []any{image, pkg, version}
		if q.ID != "" {
			cells = append(cells, fixedIn)
		}
		cells = append(cells, use)
		if wide {
			cells = append(cells, path)
		}
		cmdutil.Row(w, cells...)
	}
	write("IMAGE", "PACKAGE", "VERSION", "FIXED IN", "USE", "PATH")
	for _, i := range all {
		groups := i.MatchGroups()
		for _, name := range scannedNames(i, wide) {
			for _, g := range groups {
				pkg := packageText(*g.ScanFinding)
				write(name, pkg, cmp.Or(g.Version, "-"), cmp.Or(g.FixedIn, "-"), scanUseText(i.Use), g.Path)
			}
			if i.MoreMatches {
				write(name, "(and more; give more of the name)", "-", "-", scanUseText(i.Use), "")
			}
		}
	}
}

// scanTitleRows describes each vulnerability among the matches once.
func scanTitleRows(w io.Writer, images []*api.ScannedImage, wide bool) {
	all := api.Vulnerabilities(images)
	for n, f := range all {
		if n == api.TitlesShown && !wide {
			cmdutil.Row(w, "Finding", human.More(len(all)-n)+"; -o wide lists all")
			break
		}
		cmdutil.Row(w, "Finding", strings.TrimSuffix(f.ID+": "+f.Title, ": "))
	}
}

func scanPlatformRows(w io.Writer, p api.ScannedPlatform, wide bool) {
	if name := strings.TrimSpace(p.Platform + " " + p.OS); name != "" {
		cmdutil.Row(w, "Platform", name)
	}
	cmdutil.Row(w, "Findings", p.Summary()+p.FixableText())
	for _, gap := range p.Gaps {
		cmdutil.Row(w, "Not checked", gap.Text())
	}
	if p.FixedOnly {
		cmdutil.Row(w, "Note", "this distribution lists only the vulnerabilities that it has fixed")
	}
	if p.Truncated {
		cmdutil.Row(w, "Note", "the lists are truncated; the numbers of findings are complete")
	}
	cmdutil.Row(w)
	scanFindingRows(w, p.MostUrgent(len(p.Findings)), wide)
	unassessedRows(w, p.Unassessed, wide)
}

func scanFindingRows(w io.Writer, all []api.ScanFinding, wide bool) {
	if len(all) == 0 {
		return
	}
	write := func(path, title string, cells ...any) {
		if wide {
			cells = append(cells, path)
		}
		cmdutil.Row(w, append(cells, title)...)
	}
	write("PATH", "TITLE", "ID", "SEVERITY", "PACKAGE", "VERSION", "FIXED IN")
	for _, f := range all {
		write(cmp.Or(f.Path, "-"), findingTitle(f, wide), f.ID, f.Severity, packageText(f), f.Version, cmp.Or(f.FixedIn, "-"))
	}
	cmdutil.Row(w)
}

func unassessedRows(w io.Writer, all []api.ScanPackage, wide bool) {
	if len(all) == 0 {
		return
	}
	cmdutil.Row(w, "NOT ASSESSED", "REASON")
	for n, p := range all {
		if n == unassessedShown && !wide {
			cmdutil.Row(w, human.More(len(all)-n)+"; -o wide lists all")
			break
		}
		cmdutil.Row(w, p.Label(), p.Unassessed)
	}
	cmdutil.Row(w)
}

// scannedNames returns a name for each tag, or the digest of an image without one.
func scannedNames(i *api.ScannedImage, wide bool) (names []string) {
	for _, tag := range i.Tags {
		names = append(names, string(i.Repository)+":"+string(tag))
	}
	switch {
	case names != nil:
		return names
	case wide:
		return []string{string(i.Repository) + "@" + i.Digest.String()}
	}
	return []string{string(i.Repository) + "@" + human.Digest(i.Digest)}
}

func packageText(f api.ScanFinding) string {
	text := cmp.Or(f.Assumed, f.Package)
	if f.Probable {
		text += " (probable)"
	}
	if f.Owner != "" {
		text += " (part of " + f.Owner + ")"
	}
	if f.Ignored != "" {
		text += " (ignored)"
	}
	return text
}

func scanUseText(u api.ScanUse) string { return cmp.Or(u.Text(time.Now()), "-") }

// findingTitle returns the title of a finding for a table.
func findingTitle(f api.ScanFinding, wide bool) string {
	if title := []rune(f.Title); len(title) > titleShown && !wide {
		return string(title[:titleShown-1]) + "…"
	}
	return cmp.Or(f.Title, "-")
}
