package scan

import (
	"fmt"
	"slices"
	"strings"
)

const (
	allowStale      = "stale"
	allowIncomplete = "incomplete"
)

// A Policy decides whether the result of a scan is acceptable. Both skerry scan and the gate use it. Its texts ignore
// case.
type Policy struct {
	FailOn  string // the lowest severity that fails
	Fixable bool   // only findings with a fix count
	Allow   []string
}

// FailOnLevels returns the values of [Policy.FailOn], the lowest first.
func FailOnLevels() []string { return []string{"low", "medium", "high", "critical"} }

// CheckFailOn returns an error unless text is a value of [Policy.FailOn].
func CheckFailOn(text string) error {
	if !hasFold(FailOnLevels(), text) {
		return fmt.Errorf("%.100q: expected low, medium, high or critical", text)
	}
	return nil
}

// AllowValues returns the values of [Policy.Allow].
func AllowValues() []string { return append([]string{allowStale, allowIncomplete}, gapNames()...) }

func gapNames() (names []string) {
	for _, reason := range Reasons() {
		names = append(names, string(reason))
	}
	return names
}

// CheckAllow returns an error unless text is a value of [Policy.Allow].
func CheckAllow(text string) error {
	if !hasFold(AllowValues(), text) {
		return fmt.Errorf("%.100q: expected stale, incomplete, or one of the gaps %s", text, strings.Join(gapNames(), ", "))
	}
	return nil
}

// IsReason reports whether text is the reason of a gap, in any case of letters.
func IsReason(text string) bool {
	return slices.ContainsFunc(Reasons(), func(r Reason) bool { return strings.EqualFold(string(r), text) })
}

// Rejects reports whether a finding fails. An unrated one counts as high.
func (p Policy) Rejects(severity string, hasFix bool) bool {
	if p.Fixable && !hasFix {
		return false
	}
	if severity == "unrated" {
		severity = "high"
	}
	return slices.Index(FailOnLevels(), severity) >= slices.Index(FailOnLevels(), strings.ToLower(p.FailOn))
}

// AllowsGap reports whether a scan may be incomplete for a reason. An empty reason stands for all.
func (p Policy) AllowsGap(reason string) bool {
	return hasFold(p.Allow, allowIncomplete) || hasFold(p.Allow, reason)
}

// AllowsStale reports whether the database may be stale.
func (p Policy) AllowsStale() bool { return hasFold(p.Allow, allowStale) }

func hasFold(all []string, text string) bool {
	return slices.ContainsFunc(all, func(s string) bool { return strings.EqualFold(s, text) })
}
