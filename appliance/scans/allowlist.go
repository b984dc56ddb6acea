package scans

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An allowlist decides which findings and gaps are ignored. Reports share it, so only its tallies change.
type allowlist struct {
	all []allowlistEntry

	// These have the entries in force.
	byID      map[string][]*allowlistEntry // by the IDs of the findings that a search for their ID returns
	byPackage map[string][]*allowlistEntry // those without an ID, by their folded name
	forGaps   []*allowlistEntry

	tallies tallyCache
}

// An allowlistEntry is an entry of the allowlist.
type allowlistEntry struct {
	resource.ScanIgnore
	position int
	idle     string // why it has no effect on any image, or ""
}

// A resolver returns the IDs that an ID or an alias stands for.
type resolver func(name string) ([]string, error)

// An allowlistCache keeps an allowlist until an entry changes or expires, or all images are matched again.
type allowlistCache struct {
	mu      sync.Mutex // guards the rest
	source  allowlistSource
	current *allowlist
}

// allowlistSource is all that an allowlist depends on.
type allowlistSource struct {
	entries  []allowlistEntry
	database database
	matched  time.Time
}

// get returns the allowlist of a Scanner. resolve is nil without a database.
func (c *allowlistCache) get(
	spec resource.ScannerSpec, now time.Time, set *resultSet, resolve resolver,
) (*allowlist, error) {
	if len(spec.Ignore) > resource.ScanIgnoreMax {
		return nil, fmt.Errorf("the allowlist has over %d entries; run skerry scanner edit", resource.ScanIgnoreMax)
	}
	source := allowlistSource{make([]allowlistEntry, len(spec.Ignore)), set.Database, set.Matched}
	for at, entry := range spec.Ignore {
		source.entries[at] = allowlistEntry{entry, at, spec.Idle(entry, now)}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || !reflect.DeepEqual(source, c.source) {
		next, err := newAllowlist(source.entries, resolve)
		if err != nil {
			return nil, err
		}
		c.source, c.current = source, next
	}
	c.current.tallies.keepOnly(set.segments)
	return c.current, nil
}

func newAllowlist(entries []allowlistEntry, resolve resolver) (*allowlist, error) {
	l := &allowlist{
		all: slices.Clone(entries), byID: map[string][]*allowlistEntry{}, byPackage: map[string][]*allowlistEntry{},
	}
	for at := range l.all {
		switch e := &l.all[at]; {
		case e.idle != "":
		case e.WholePackage():
			name := scan.Fold(e.Package)
			l.byPackage[name] = append(l.byPackage[name], e)
		case scan.IsReason(e.ID) && e.Package != "":
			e.idle = "can match nothing, because an incomplete scan has no package; remove that field"
		case scan.IsReason(e.ID):
			l.forGaps = append(l.forGaps, e)
		case resolve != nil:
			ids, err := resolve(e.ID)
			if err != nil {
				return nil, err
			}
			if len(ids) == 0 {
				e.idle = "can match nothing, because the database lacks this ID"
			}
			for _, id := range ids {
				l.byID[id] = append(l.byID[id], e)
			}
		}
	}
	return l, nil
}

// reason returns why a finding is ignored, or "". Like the methods below, it records in use what the entries did.
func (l *allowlist) reason(repo meta.RepoName, h *results.Hit, use *entryUse) string {
	if h.ID == "" { // a package is not a finding
		return ""
	}
	return cmp.Or(l.reasonOfID(repo, h, use), l.reasonOfPackage(repo, h, use))
}

// reasonOfPackage returns why all findings of a package are ignored, or "". The name of its source does not count,
// because a kernel has the same source as its headers.
func (l *allowlist) reasonOfPackage(repo meta.RepoName, h *results.Hit, use *entryUse) (reason string) {
	if len(l.byPackage) == 0 {
		return ""
	}
	for _, name := range h.OwnNames() {
		for _, e := range l.byPackage[name] {
			if e.Covers(repo) {
				use.used.add(e.position)
				reason = cmp.Or(reason, e.Reason)
			}
		}
	}
	for _, e := range l.byPackage[scan.Fold(h.Source)] {
		if e.Covers(repo) {
			use.otherPackage.add(miss{entry: e.position, found: h.Package})
		}
	}
	return reason
}

// mentions reports whether an entry without an ID names a package or its source.
func (l *allowlist) mentions(h *results.Hit) bool {
	names := append(h.OwnNames(), scan.Fold(h.Source))
	return slices.ContainsFunc(names, func(name string) bool { return l.byPackage[name] != nil })
}

// reasonOfID returns why entries with an ID ignore a finding, or "". A CVE stands only for itself. So it accepts an
// update that fixes several CVEs only together with entries for all of them.
func (l *allowlist) reasonOfID(repo meta.RepoName, h *results.Hit, use *entryUse) string {
	var parts []*allowlistEntry
	var whole *allowlistEntry
	for _, e := range l.byID[h.ID] {
		switch {
		case !e.Covers(repo):
		case !h.Called(e.Package):
			use.otherPackage.add(miss{entry: e.position, found: h.Package})
		case scan.IsCVE(e.ID) && !strings.EqualFold(e.ID, h.ID):
			parts = append(parts, e)
		default:
			use.used.add(e.position)
			whole = cmp.Or(whole, e)
		}
	}
	switch {
	case whole != nil:
		return whole.Reason
	case len(parts) == 0 || scan.IsCVE(h.ID):
		return ""
	}
	return reasonOfUpdate(h, parts, use)
}

// reasonOfGap returns why a repository may have a kind of gap, or "".
func (l *allowlist) reasonOfGap(repo meta.RepoName, kind string, use *entryUse) string {
	for _, e := range l.forGaps {
		if strings.EqualFold(e.ID, kind) && e.Covers(repo) {
			use.used.add(e.position)
			return e.Reason
		}
	}
	return ""
}

// reasonOfUpdate returns the reasons of the entries if they accept all CVEs of an update, and otherwise "".
func reasonOfUpdate(h *results.Hit, entries []*allowlistEntry, use *entryUse) string {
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
			use.partOfUpdate.add(miss{entry: e.position, found: h.ID, lacking: left[0]})
			continue
		}
		use.used.add(e.position)
		if !slices.Contains(reasons, e.Reason) {
			reasons = append(reasons, e.Reason)
		}
	}
	return strings.Join(reasons, "; ")
}
