package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"skerry.dev/skerry/appliance/plain/human"
)

// Age describes the database, as in "built 12 days ago, stale".
func (s ScanState) Age(now time.Time) string {
	var text string
	switch d := s.Database; {
	case d == nil:
		text = "none, so no vulnerability can be found"
	case d.Stale && d.Built.After(now):
		text = "dated " + d.Built.UTC().Format(time.RFC3339) + ", in the future, so it counts as stale"
	case d.Stale:
		text = "built " + human.Ago(now.Sub(d.Built)) + ", stale"
	default:
		text = "built " + human.Ago(now.Sub(d.Built))
	}
	if s.Updating {
		text += "; a new one is being matched"
	}
	return text
}

// String returns a text such as "409 of 412 images, 2 incomplete, 1 pending, 30 with unassessed items".
func (c ScanCoverage) String() string {
	text := fmt.Sprintf("%d of %s", c.Covered, english.Plural(c.Covered+c.Incomplete+c.Pending, "image", ""))
	if c.Incomplete > 0 {
		text += fmt.Sprintf(", %d incomplete", c.Incomplete)
	}
	if c.Pending > 0 {
		text += fmt.Sprintf(", %d pending", c.Pending)
	}
	if c.Unassessed > 0 {
		text += fmt.Sprintf(", %d with unassessed items", c.Unassessed)
	}
	if c.ExcludedRepositories > 0 {
		text += ", " + english.Plural(c.ExcludedRepositories, "repository", "") + " not selected"
	}
	return text
}

// String returns a text such as "1 critical, 4 low", or "" without findings.
func (s Severities) String() string {
	var parts []string
	add := func(n int32, severity string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", severity))
		}
	}
	add(s.Critical, "critical")
	add(s.High, "high")
	add(s.Unrated, "unrated")
	add(s.Medium, "medium")
	add(s.Low, "low")
	return strings.Join(parts, ", ")
}

// FixableText returns a text such as "; 3 fixable", which follows a summary. It returns "" without findings.
func (c ScanCounts) FixableText() string {
	if c.Counts == (Severities{}) {
		return ""
	}
	return fmt.Sprintf("; %d fixable", c.Count(func(_ string, hasFix bool) bool { return hasFix }))
}

// Summary describes the findings. It says "no known vulnerabilities" only of a platform that is covered.
func (p ScannedPlatform) Summary() string {
	packages := english.Plural(p.Packages, "package", "")
	text := p.Counts.String()
	switch {
	case p.Coverage == Pending:
		return "not scanned yet"
	case p.Coverage == NotApplicable:
		return "not a container image, so there is nothing to scan"
	case text != "":
		text += " in " + packages
	case p.Coverage != Covered:
		text = "unknown, because the scan is incomplete; " + packages + " found"
	case p.Ignored > 0:
		text = "only ignored vulnerabilities in " + packages
	default:
		text = "no known vulnerabilities in " + packages
	}
	if p.Ignored > 0 {
		text += fmt.Sprintf("; %d ignored", p.Ignored)
	}
	return text + unassessedText(len(p.Unassessed))
}

func unassessedText(items int) string {
	if items == 0 {
		return ""
	}
	return "; " + english.Plural(items, "item", "") + " not assessed"
}

// Summary describes the findings in a list. It says "none known" only of an image that is covered.
func (i *ScannedImage) Summary() string {
	text := i.Counts.String()
	switch {
	case text == "" && i.Coverage != Covered:
		text = "unknown"
	case i.Ignored > 0:
		text = strings.TrimPrefix(fmt.Sprintf("%s, %d ignored", text, i.Ignored), ", ")
	case text == "":
		text = "none known"
	}
	return text + unassessedText(i.Unassessed)
}

// CoverageText returns the coverage with the reasons of the gaps, such as "Incomplete (EndOfLife)".
func (i *ScannedImage) CoverageText() string {
	if len(i.Gaps) == 0 {
		return i.Coverage
	}
	return i.Coverage + " (" + strings.Join(i.GapReasons(), ", ") + ")"
}

// Text returns the message of a gap, and why the allowlist accepts the gap.
func (g ScanGap) Text() string {
	if g.Ignored == "" {
		return g.Message
	}
	return g.Message + " (ignored: " + g.Ignored + ")"
}

// GapReasons returns each reason of the gaps once.
func (i *ScannedImage) GapReasons() (reasons []string) {
	for _, gap := range i.Gaps {
		if !slices.Contains(reasons, gap.Reason) {
			reasons = append(reasons, gap.Reason)
		}
	}
	return reasons
}

// Label identifies the package in its image.
func (p ScanPackage) Label() string {
	name := strings.TrimSpace(p.Package + " " + p.Version)
	switch {
	case p.Path == "":
		return name
	case strings.HasSuffix(p.Path, name):
		return p.Path
	}
	return name + " in " + p.Path
}
