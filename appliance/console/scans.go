package console

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// Scans reports vulnerabilities. Both methods return [api.ErrNoScanner] while scans are off.
type Scans interface {
	api.ScansOperator
	// Summaries returns the counts of some images. The caller must have checked that the viewer may pull from repo.
	Summaries(ctx context.Context, v api.Viewer, repo meta.RepoName, images []digest.Digest) (api.ScanReport, error)
}

const (
	// scanTime is how long a page waits for the scanning node.
	scanTime = 3 * time.Second
	// scanRowsMax is how many findings, and how many unassessed items, a page lists.
	scanRowsMax = 200
)

// A scanView is the part of a page about vulnerabilities. A failure of scans does not fail the page.
type scanView struct {
	api.ScanReport
	Error string
	cause error
}

// scanView runs a query. It returns nil while scans are off.
func (pr *pageRequest) scanView(query func(context.Context) (api.ScanReport, error)) *scanView {
	if pr.Scans == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(pr.r.Context(), scanTime)
	defer cancel()
	report, err := query(ctx)
	switch {
	case errors.Is(err, api.ErrNoScanner):
		return nil
	case err != nil:
		return &scanView{Error: "Scan results are unavailable: " + err.Error(), cause: err}
	}
	return &scanView{ScanReport: report}
}

// scanViewOfRepository is scanView for a query of one repository.
func (pr *pageRequest) scanViewOfRepository(query func(context.Context) (api.ScanReport, error)) *scanView {
	s := pr.scanView(query)
	if s != nil && (errors.Is(s.cause, api.ErrConflict) || s.Images.ExcludedRepositories > 0) {
		return &scanView{Error: "This repository is not scanned."}
	}
	return s
}

// scansOfList returns the counts for the images on a page of one repository.
func (pr *pageRequest) scansOfList(images []api.TaggedImage) *scanView {
	if len(images) == 0 {
		return nil
	}
	var digests []digest.Digest
	for _, i := range images {
		digests = append(digests, i.Digest)
	}
	return pr.scanViewOfRepository(func(ctx context.Context) (api.ScanReport, error) {
		return pr.Scans.Summaries(ctx, pr.viewer, images[0].Repository, digests)
	})
}

// scanOfPlatform returns the findings of a platform, or nil for an artifact.
func (pr *pageRequest) scanOfPlatform(repo meta.RepoName, d digest.Digest) *scanView {
	s := pr.scanViewOfRepository(func(ctx context.Context) (api.ScanReport, error) {
		return pr.Scans.Scan(ctx, pr.viewer, api.ScanQuery{Repository: repo, Reference: d.String()})
	})
	if s != nil && len(s.Items) > 0 && s.Items[0].Coverage == api.NotApplicable {
		return nil
	}
	return s
}

// DatabaseAge describes the database.
func (s *scanView) DatabaseAge() string { return s.Age(time.Now()) }

// A scanCell is the result of an image in a list.
type scanCell struct {
	State string // the colour of its sign; "" for none
	Text  string
	Short string // replaces Text in a list of tags
}

// Parts splits the text at the places where a line may end.
func (c scanCell) Parts() []string {
	return strings.Split(strings.NewReplacer(", ", ",\n", "; ", ";\n", " (", "\n(").Replace(c.Text), "\n")
}

// Cell returns the result of an image.
func (s *scanView) Cell(d digest.Digest) scanCell {
	for _, i := range s.Items {
		if i.Digest == d {
			return cellOf(i)
		}
	}
	return scanCell{Text: "unknown", Short: "unknown"}
}

func cellOf(i *api.ScannedImage) scanCell {
	c := scanCell{Text: i.Summary() + i.FixableText(), Short: firstParts(i.Summary(), 2)}
	switch i.Coverage {
	case api.Covered:
		if i.Counts == (api.Severities{}) && i.Unassessed > 0 { // "none known" would promise too much
			c.Short = fmt.Sprint(i.Unassessed, " not assessed")
		}
	case api.NotApplicable:
		c.Text, c.Short = "–", "–"
	case api.Incomplete, api.Pending:
		coverage := " (" + strings.ToLower(i.Coverage) + ")"
		c = scanCell{"warn", c.Text + coverage, firstParts(i.Summary(), 1) + coverage}
	}
	if i.Counts.Critical+i.Counts.High+i.Counts.Unrated > 0 {
		c.State = "bad"
	}
	return c
}

// firstParts shortens a summary to its first n counts, as in "1 critical, 4 high …".
func firstParts(summary string, n int) string {
	counts, _, more := strings.Cut(summary, "; ")
	parts := strings.Split(counts, ", ")
	if len(parts) <= n && !more {
		return summary
	}
	return strings.Join(parts[:min(len(parts), n)], ", ") + " …"
}

// A scannedPlatform has the first rows of each list.
type scannedPlatform struct {
	api.ScannedPlatform
	Text string // of all rows
}

// Platform returns the results on the page of an image, or nil.
func (s *scanView) Platform() *scannedPlatform {
	if len(s.Items) == 0 || len(s.Items[0].Platforms) == 0 {
		return nil
	}
	p := s.Items[0].Platforms[0]
	text := p.Summary() + p.FixableText()
	p.Truncated = p.Truncated || max(len(p.Findings), len(p.Unassessed)) > scanRowsMax
	p.Findings = p.MostUrgent(scanRowsMax)
	p.Unassessed = p.Unassessed[:min(len(p.Unassessed), scanRowsMax)]
	return &scannedPlatform{p, strings.ToUpper(text[:1]) + text[1:]}
}

// Severity returns the label of a finding.
func (*scanView) Severity(f api.ScanFinding) label {
	l := severityLabel(f.Severity)
	if f.Ignored != "" {
		l.Color = ""
	}
	return l
}

func severityLabel(severity string) label {
	color := map[string]string{"critical": "pf-m-red", "high": "pf-m-orange", "unrated": "pf-m-orange"}[severity]
	return label{color, "warning", severity}
}
