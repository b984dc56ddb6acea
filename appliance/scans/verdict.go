package scans

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// namedMax is the number of findings in the text of a failure.
const namedMax = 3

// failureOf returns why a platform that has a result fails a policy, or "". The text is for the event of a pod.
func (r *reportBuilder) failureOf(i image, policy scan.Policy) (string, error) {
	p, err := r.platform(i, new(api.ScannedImage))
	if err != nil || p.Coverage == api.NotApplicable {
		return "", err
	}
	var parts []string
	if n := p.Count(policy.Rejects); n > 0 {
		if err := r.list(i.repo, &p, listedMax); err != nil {
			return "", err
		}
		parts = append(parts, findingsText(p.Findings, n, policy))
	}
	if gaps := rejectedGaps(p, policy); len(gaps) > 0 {
		parts = append(parts, gapsText(gaps))
	}
	if r.Database.Stale && !policy.AllowsStale() {
		parts = append(parts, "the vulnerability database is stale, and needs an update")
	}
	text := plain.Line(strings.Join(parts, "; ")) // it has names from the image
	return strings.ToValidUTF8(text[:min(len(text), meta.FailureMax)], ""), nil
}

// rejectedGaps returns the gaps of a platform that neither a policy nor the allowlist accepts.
func rejectedGaps(p api.ScannedPlatform, policy scan.Policy) []api.ScanGap {
	return slices.DeleteFunc(slices.Clone(p.Gaps), func(g api.ScanGap) bool {
		return g.Ignored != "" || policy.AllowsGap(g.Reason)
	})
}

// findingsText names the first of the findings that fail. total is their number, because the list may be truncated.
func findingsText(all []api.ScanFinding, total int, policy scan.Policy) string {
	var named []string
	for _, f := range all {
		if !f.Fails(policy.Rejects) {
			continue
		}
		text := f.Text()
		if !slices.Contains(named, text) { // an image can have a package twice
			named = append(named, text)
		}
		if len(named) == namedMax {
			break
		}
	}
	if total > len(named) {
		named = append(named, fmt.Sprint(total, " findings in all"))
	}
	return strings.Join(named, ", ")
}

// gapsText explains the first gap, and names the reasons of the others.
func gapsText(gaps []api.ScanGap) string {
	var reasons []string
	for _, g := range gaps {
		if !slices.Contains(reasons, g.Reason) {
			reasons = append(reasons, g.Reason)
		}
	}
	text := "the scan is incomplete (" + strings.Join(reasons, ", ") + ")"
	if gaps[0].Message != "" {
		text += fmt.Sprintf(": %.200s", gaps[0].Message)
	}
	return text + "; spec.ignore of the scanner can accept " + strings.Join(reasons, " and ") + " for this repository"
}
