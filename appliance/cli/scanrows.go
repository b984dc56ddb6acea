package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

// unassessedShown is how many unassessed items a table lists, unless it is wide.
const unassessedShown = 10

func scanRows(w io.Writer, q api.ScanQuery, r api.ScanReport, wide bool) {
	covered := r.Images.String()
	switch {
	case r.UnknownID:
	case q.ID+q.Package != "":
		scanMatchRows(w, q, r.Items, wide)
		if r.Images.Incomplete+r.Images.Pending > 0 {
			covered += "; skerry scan lists the others"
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
		cmdutil.Row(w, "Coverage", coverageText(i))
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
			cmdutil.Row(w, name, coverageText(i), i.Summary(), scanUseText(i.Use))
		}
	}
	cmdutil.Row(w)
}

func scanMatchRows(w io.Writer, q api.ScanQuery, all []*api.ScannedImage, wide bool) {
	defer cmdutil.Row(w)
	if !anyMatch(all) {
		cmdutil.Row(w, "No match for "+cmp.Or(q.ID, q.Package)+" in the packages that could be checked.")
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
		for _, name := range scannedNames(i, wide) {
			for _, f := range i.Matches {
				write(name, packageText(*f), cmp.Or(f.Version, "-"), cmp.Or(f.FixedIn, "-"), scanUseText(i.Use), f.Path)
			}
		}
	}
}

func scanPlatformRows(w io.Writer, p api.ScannedPlatform, wide bool) {
	if name := strings.TrimSpace(p.Platform + " " + p.OS); name != "" {
		cmdutil.Row(w, "Platform", name)
	}
	cmdutil.Row(w, "Findings", p.Summary())
	for _, gap := range p.Gaps {
		cmdutil.Row(w, "Not checked", gap.Message)
	}
	if p.FixedOnly {
		cmdutil.Row(w, "Note", "this distribution lists only the vulnerabilities that it has fixed")
	}
	if p.Truncated {
		cmdutil.Row(w, "Note", "the lists are truncated; the numbers of findings are complete")
	}
	cmdutil.Row(w)
	scanFindingRows(w, p.Findings, wide)
	unassessedRows(w, p.Unassessed, wide)
}

func scanFindingRows(w io.Writer, all []api.ScanFinding, wide bool) {
	if len(all) == 0 {
		return
	}
	head := []any{"ID", "SEVERITY", "PACKAGE", "VERSION", "FIXED IN"}
	if wide {
		head = append(head, "PATH", "TITLE")
	}
	cmdutil.Row(w, head...)
	for _, f := range all {
		cells := []any{f.ID, f.Severity, packageText(f), f.Version, cmp.Or(f.FixedIn, "-"), cmp.Or(f.Path, "-"), f.Title}
		cmdutil.Row(w, cells[:len(head)]...)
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
			cmdutil.Row(w, fmt.Sprintf("and %d more; -o wide lists all", len(all)-n))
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

func coverageText(i *api.ScannedImage) string {
	var reasons []string
	for _, gap := range i.Gaps {
		if !slices.Contains(reasons, gap.Reason) {
			reasons = append(reasons, gap.Reason)
		}
	}
	if reasons == nil {
		return i.Coverage
	}
	return i.Coverage + " (" + strings.Join(reasons, ", ") + ")"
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

func scanUseText(u api.ScanUse) string {
	var parts []string
	switch u.Cluster {
	case "yes":
		parts = append(parts, "cluster")
	case "unknown":
		parts = append(parts, "cluster unknown")
	}
	for _, name := range u.Rollouts {
		parts = append(parts, "rollout "+name)
	}
	if !u.LastPulled.IsZero() {
		parts = append(parts, "pulled "+human.Ago(time.Since(u.LastPulled)))
	}
	return cmp.Or(strings.Join(parts, ", "), "-")
}
