package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A scanGate decides the exit code of skerry scan.
type scanGate struct {
	severity string // "" without --fail-on
	fixable  bool
	allow    []string
}

func scanGateOf(c *cli.Context) (scanGate, error) {
	g := scanGate{strings.ToLower(c.String("fail-on")), c.Bool("fixable"), c.StringSlice("allow")}
	switch {
	case !c.IsSet("fail-on"):
		if g.fixable || len(g.allow) > 0 {
			return g, cmdutil.Usagef("--fixable and --allow need --fail-on")
		}
	case !slices.Contains([]string{"low", "medium", "high", "critical"}, g.severity):
		return g, cmdutil.Usagef("--fail-on %q: expected low, medium, high or critical", c.String("fail-on"))
	case c.IsSet("package") && !c.IsSet("id"):
		return g, cmdutil.Usagef("--package lists no findings, so it cannot be used with --fail-on")
	}
	var reasons []string
	for _, reason := range scan.Reasons() {
		reasons = append(reasons, string(reason))
	}
	for _, state := range g.allow {
		if !hasFold(reasons, state) && !hasFold([]string{"incomplete", "stale"}, state) {
			return g, cmdutil.Usagef("--allow %q: expected stale, incomplete, or one of the gaps %s",
				state, strings.Join(reasons, ", "))
		}
	}
	return g, nil
}

func hasFold(all []string, text string) bool {
	return slices.ContainsFunc(all, func(s string) bool { return strings.EqualFold(s, text) })
}

// needsLaterReport reports whether the command needs a later report. A gate never judges by a database that is being
// replaced.
func (g scanGate) needsLaterReport(q api.ScanQuery, r api.ScanReport) bool {
	if g.severity != "" {
		return r.Updating || r.Images.Pending > 0
	}
	if q.ID != "" && r.Updating && !anyMatch(r.Items) { // the new database may have been imported for this ID
		return true
	}
	return q.Repository != "" && (r.Images.Pending > 0 || r.Updating && r.Database == nil)
}

func anyMatch(all []*api.ScannedImage) bool {
	return slices.ContainsFunc(all, func(i *api.ScannedImage) bool { return len(i.Matches) > 0 })
}

// evaluate returns the reasons for exit code 3, or an error if there is no result.
func (g scanGate) evaluate(q api.ScanQuery, r api.ScanReport) ([]string, error) {
	switch {
	case g.needsLaterReport(q, r):
		return nil, errors.New("the scan has not finished; try again, or raise --timeout")
	case r.Database == nil && g.severity != "":
		return nil, errors.New("there is no result without a vulnerability database; see skerry status")
	case r.Database == nil && q.ID != "":
		return []string{"there is no database to look up " + q.ID + "; --package works without one"}, nil
	case r.UnknownID:
		return []string{"the database lacks " + q.ID + "; check the ID, import a newer database, or use --package"}, nil
	case g.severity != "" && q.Repository == "" && r.Images.Covered+r.Images.Incomplete == 0:
		return nil, errors.New("there is no scanned image that you can pull; check the credentials and the scanner")
	case g.severity != "":
		return g.failures(r), nil
	case q.ID+q.Package != "" && len(r.Items) == 0 && r.Images.Pending > 0:
		return nil, errors.New("no match so far, but the scan has not finished; try again later")
	}
	return nil, nil
}

func (g scanGate) failures(r api.ScanReport) (all []string) {
	affected := 0
	for _, i := range r.Items {
		if g.failsOn(i.ScanCounts) {
			affected++
		}
	}
	if affected > 0 {
		all = append(all, fmt.Sprintf("findings of severity %s or above in %s", g.severity, cmdutil.Count(affected, "image")))
	}
	all = append(all, g.gapFailures(r.Images)...)
	if r.Database.Stale && !hasFold(g.allow, "stale") {
		all = append(all, "the database is stale; import a new one, or add --allow stale")
	}
	return all
}

// gapFailures returns a failure for each kind of gap that is not accepted.
func (g scanGate) gapFailures(images api.ScanCoverage) (all []string) {
	const failure = "the scan of %s is incomplete; to accept that, add --allow %s"
	switch {
	case images.Incomplete == 0 || hasFold(g.allow, "incomplete"):
		return nil
	case len(images.Gaps) == 0: // version 1.2.0 does not count them
		return []string{fmt.Sprintf(failure, cmdutil.Count(images.Incomplete, "image"), "incomplete")}
	}
	for _, reason := range slices.Sorted(maps.Keys(images.Gaps)) {
		if !hasFold(g.allow, reason) {
			all = append(all, fmt.Sprintf(failure, cmdutil.Count(images.Gaps[reason], "image"), reason))
		}
	}
	return all
}

func (g scanGate) failsOn(counts api.ScanCounts) bool {
	s := counts.Counts
	if g.fixable {
		s = counts.Fixable
	}
	high := s.Critical + s.High + s.Unrated
	return map[string]int32{
		"critical": s.Critical, "high": high, "medium": high + s.Medium, "low": high + s.Medium + s.Low,
	}[g.severity] > 0
}
