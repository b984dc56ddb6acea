package scans

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// notesMax limits the notes about the allowlist in one report.
const notesMax = 10

// An allowlist decides which findings and gaps of one report are ignored, and remembers the entries without effect.
type allowlist struct {
	all  []*allowlistEntry
	byID map[string][]*allowlistEntry // those in force, by the IDs of the findings that a search for their ID returns
}

// An allowlistEntry is an entry of the allowlist.
type allowlistEntry struct {
	resource.ScanIgnore
	idle string // why it has no effect so far, or ""
	used bool
}

// newAllowlist returns the allowlist of a Scanner. resolve is nil without a database.
func newAllowlist(spec resource.ScannerSpec, now time.Time, resolve func(string) ([]string, error)) (allowlist, error) {
	l := allowlist{byID: map[string][]*allowlistEntry{}}
	for _, entry := range spec.Ignore {
		e := &allowlistEntry{ScanIgnore: entry, idle: spec.Idle(entry, now)}
		l.all = append(l.all, e)
		forGap := scan.IsReason(e.ID)
		if forGap && e.idle == "" && e.Package != "" {
			e.idle = "can match nothing, because an incomplete scan has no package; remove that field"
		}
		if e.idle != "" || resolve == nil || forGap {
			continue
		}
		ids, err := resolve(e.ID)
		if err != nil {
			return l, err
		}
		if len(ids) == 0 {
			e.idle = "can match nothing, because the database lacks this ID"
		}
		for _, id := range ids {
			l.byID[id] = append(l.byID[id], e)
		}
	}
	return l, nil
}

// clone returns an allowlist whose use does not change l.
func (l allowlist) clone() allowlist {
	c := allowlist{byID: map[string][]*allowlistEntry{}}
	copies := map[*allowlistEntry]*allowlistEntry{}
	for _, e := range l.all {
		copies[e] = new(*e)
		c.all = append(c.all, copies[e])
	}
	for id, entries := range l.byID {
		for _, e := range entries {
			c.byID[id] = append(c.byID[id], copies[e])
		}
	}
	return c
}

func (l allowlist) ids() []string { return slices.Collect(maps.Keys(l.byID)) }

// reason returns why a finding is ignored, or "". A CVE stands only for itself. So it accepts an update that fixes
// several CVEs only together with entries for all of them.
func (l allowlist) reason(repo meta.RepoName, h *results.Hit) string {
	var parts []*allowlistEntry
	var whole *allowlistEntry
	for _, e := range l.byID[h.ID] {
		switch {
		case !e.Covers(repo):
		case !h.Called(e.Package):
			if e.idle == "" {
				e.idle = fmt.Sprintf("names the package %s, but the finding is in %s", e.Package, h.Package)
			}
		case scan.IsCVE(e.ID) && !strings.EqualFold(e.ID, h.ID):
			parts = append(parts, e)
		default:
			e.used = true
			if whole == nil {
				whole = e
			}
		}
	}
	switch {
	case whole != nil:
		return whole.Reason
	case len(parts) == 0 || scan.IsCVE(h.ID):
		return ""
	}
	return reasonOfUpdate(h, parts)
}

// reasonOfGap returns why a repository may have a kind of gap, or "".
func (l allowlist) reasonOfGap(repo meta.RepoName, kind string) string {
	for _, e := range l.all {
		if e.idle == "" && strings.EqualFold(e.ID, kind) && e.Covers(repo) {
			e.used = true
			return e.Reason
		}
	}
	return ""
}

// reasonOfUpdate returns the reasons of the entries if they accept all CVEs of an update, and otherwise "".
func reasonOfUpdate(h *results.Hit, entries []*allowlistEntry) string {
	cves := slices.DeleteFunc(slices.Clone(h.Aliases), func(id string) bool { return !scan.IsCVE(id) })
	if len(cves) == 0 { // results of an earlier version
		return ""
	}
	left := slices.DeleteFunc(cves, func(id string) bool {
		return slices.ContainsFunc(entries, func(e *allowlistEntry) bool { return strings.EqualFold(e.ID, id) })
	})
	var reasons []string
	for _, e := range entries {
		if len(left) > 0 {
			e.idle = fmt.Sprintf("does not accept the update %s, which also fixes %s; accept all its CVEs, or the update",
				h.ID, left[0])
			continue
		}
		e.used = true
		if !slices.Contains(reasons, e.Reason) {
			reasons = append(reasons, e.Reason)
		}
	}
	return strings.Join(reasons, "; ")
}

// notes describes the entries for these repositories that had no effect. If the repositories are all that exist, it
// also describes the entries for none of them. Otherwise such entries may be about hidden repositories.
func (l allowlist) notes(repos []meta.RepoName, complete bool) (all []string) {
	for _, e := range l.all {
		switch {
		case e.used || e.idle == "" && !complete:
		case e.idle != "" && (complete || slices.ContainsFunc(repos, e.Covers)):
			all = append(all, e.Note(e.idle))
		case complete && !slices.ContainsFunc(repos, e.Covers):
			all = append(all, e.Note("matches no repository that is scanned"))
		}
	}
	if more := len(all) - notesMax; more > 1 {
		all = append(all[:notesMax], fmt.Sprintf("%d more entries of the allowlist have no effect.", more))
	}
	return all
}
