package resource

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// A ScanGate keeps new images from being pulled until they have passed a scan.
type ScanGate struct {
	Repositories []string `json:"repositories,omitempty"`
	FailOn       string   `json:"failOn,omitempty"`
	Fixable      bool     `json:"fixable,omitempty"`
	Allow        []string `json:"allow,omitempty"`
	Pushes       bool     `json:"pushes,omitempty"`
}

// SwaggerDoc explains the fields.
func (ScanGate) SwaggerDoc() map[string]string {
	return map[string]string{
		"repositories": "patterns of scanned repositories, such as prod/*. At least one is required. " +
			"The images that are there when a pattern is added pass without a scan.",
		"failOn":  "the lowest severity at which an image fails: low, medium, high or critical. It is required.",
		"fixable": "true: only findings that have a fix count",
		"allow":   "what else does not fail an image: stale, incomplete, or single gaps such as NoReader",
		"pushes":  "true: a tag that machines can pull moves only to an image that has passed. The push waits for the scan.",
	}
}

// Policy returns the rule by which images pass.
func (g ScanGate) Policy() scan.Policy {
	return scan.Policy{FailOn: g.FailOn, Fixable: g.Fixable, Allow: g.Allow}
}

// Gated returns the patterns of the gate. There are none without a gate.
func (s ScannerSpec) Gated() meta.Gate {
	if s.Gate == nil {
		return nil
	}
	return s.Gate.Repositories
}

func (s ScannerSpec) validateGate(p *problems) {
	switch n := len(s.Gate.Repositories); {
	case n == 0:
		p.add("spec.gate.repositories", `name at least one pattern; "*" means all repositories. `+
			"To end the gate, remove spec.gate")
	case n > meta.GatePatternsMax:
		p.add("spec.gate.repositories", "%d patterns: expected at most %d", n, meta.GatePatternsMax)
		return
	}
	for i, pattern := range s.Gate.Repositories {
		switch at := "spec.gate.repositories[" + itoa(i) + "]"; {
		case len(pattern) > meta.GatePatternBytesMax:
			p.add(at, "%.100q: expected at most %d characters", pattern, meta.GatePatternBytesMax)
		case !s.scansAll(pattern):
			p.add(at, "%q matches repositories that are not scanned, so their images could never pass; "+
				"add the pattern to spec.repositories", pattern)
		}
	}
	if err := scan.CheckFailOn(s.Gate.FailOn); err != nil {
		p.add("spec.gate.failOn", "%v", err)
	}
	checkEach(p, "spec.gate.allow", s.Gate.Allow, scan.CheckAllow)
	p.offer("spec.gate.failOn", choices{values: scan.FailOnLevels(), anyCase: true})
	p.offer("spec.gate.allow[0]", choices{values: scan.AllowValues(), anyCase: true})
}

// scansAll reports whether every repository that matches a pattern is scanned. It takes the pattern for a name, once
// with nothing for each *, and once with a text that only a * can match.
func (s ScannerSpec) scansAll(pattern string) bool {
	shortest := strings.ReplaceAll(pattern, "*", "")
	return len(s.Repositories) == 0 || slices.ContainsFunc(s.Repositories, func(scanned string) bool {
		longest := strings.ReplaceAll(pattern, "*", strings.Repeat("\x00", strings.Count(scanned, "?")+1))
		return meta.MatchGlob(scanned, shortest) && meta.MatchGlob(scanned, longest)
	})
}
