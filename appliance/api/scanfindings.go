package api

import (
	"fmt"
	"slices"
)

// Text returns a text such as "CVE-2022-22965 in spring-beans (critical, fixed in 5.3.18)".
func (f *ScanFinding) Text() string {
	fix := "no fix"
	if f.FixedIn != "" {
		fix = fmt.Sprintf("fixed in %.40s", f.FixedIn)
	}
	return fmt.Sprintf("%.40s in %.80s (%s, %s)", f.ID, f.Package, f.Severity, fix)
}

// Fails reports whether a policy rejects the finding, and the allowlist does not accept it.
func (f *ScanFinding) Fails(rejects func(severity string, hasFix bool) bool) bool {
	return f.Ignored == "" && rejects(f.Severity, f.FixedIn != "")
}

// Rank is lowest for the most severe findings, and highest for ignored ones.
func (f *ScanFinding) Rank() int {
	order := []string{"critical", "high", "unrated", "medium", "low"}
	if f.Ignored != "" {
		return len(order)
	}
	return slices.Index(order, f.Severity)
}

// These are the classes of findings, the most urgent first.
const (
	severeWithFix = iota
	severeWithoutFix
	minorWithFix
	notUrgent
)

func (f *ScanFinding) urgency() int {
	severe := f.Severity != "medium" && f.Severity != "low"
	switch {
	case f.Ignored != "":
		return notUrgent
	case severe && f.FixedIn != "":
		return severeWithFix
	case severe:
		return severeWithoutFix
	case f.FixedIn != "":
		return minorWithFix
	}
	return notUrgent
}

// MostUrgent returns at most limit findings, the severe ones with a fix first. One package can have thousands. So each
// package first gets a place for each severity of its urgent findings, with and without a fix.
func (p ScannedPlatform) MostUrgent(limit int) []ScanFinding {
	all := slices.Clone(p.Findings)
	slices.SortStableFunc(all, func(a, b ScanFinding) int { return a.urgency() - b.urgency() })
	if len(all) <= limit {
		return all
	}

	type group struct {
		name, severity string
		urgency        int
	}
	seen := map[group]bool{}
	var firsts, others []int // positions in all
	for at, f := range all {
		g := group{f.Package, f.Severity, f.urgency()}
		if seen[g] || g.urgency == notUrgent {
			others = append(others, at)
			continue
		}
		seen[g] = true
		firsts = append(firsts, at)
	}

	chosen := slices.Concat(firsts, others)[:limit]
	slices.Sort(chosen)
	shown := make([]ScanFinding, limit)
	for n, at := range chosen {
		shown[n] = all[at]
	}
	return shown
}

// A MatchGroup stands for the matches in one package that have the same fix, and are all ignored or all counted.
type MatchGroup struct {
	*ScanFinding // the most severe one
	Count        int
}

// MatchGroups groups the matches of an image, because one advisory can stand for hundreds of CVEs.
func (i *ScannedImage) MatchGroups() (all []MatchGroup) {
	type key struct {
		pkg     ScanPackage
		fixedIn string
		ignored bool
	}
	positions := map[key]int{}
	for _, f := range i.Matches {
		k := key{f.ScanPackage, f.FixedIn, f.Ignored != ""}
		if _, known := positions[k]; !known {
			positions[k] = len(all)
			all = append(all, MatchGroup{ScanFinding: f})
		}
		g := &all[positions[k]]
		g.Count++
		if f.Rank() < g.Rank() {
			g.ScanFinding = f
		}
	}
	return all
}

// TitlesShown is how many vulnerabilities the result of a search describes.
const TitlesShown = 5

// Vulnerabilities returns one match for each vulnerability in some images, the most severe first.
func Vulnerabilities(images []*ScannedImage) (all []*ScanFinding) {
	seen := map[string]bool{"": true}
	for _, i := range images {
		for _, f := range i.Matches {
			if !seen[f.ID] {
				seen[f.ID] = true
				all = append(all, f)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *ScanFinding) int { return a.Rank() - b.Rank() })
	return all
}
