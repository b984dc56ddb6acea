package scans

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// notesMax limits the notes about the allowlist in one report.
const notesMax = 10

// An entrySet has one bit for each position in the allowlist.
type entrySet [resource.ScanIgnoreMax/64 + 1]uint64

func (s *entrySet) add(position int) { s[position/64] |= 1 << (position % 64) }

func (s *entrySet) has(position int) bool { return s[position/64]&(1<<(position%64)) != 0 }

func (s *entrySet) addAll(other *entrySet) {
	for at := range s {
		s[at] |= other[at]
	}
}

// entryUse records what the entries of an allowlist did for some findings and gaps.
type entryUse struct {
	used         entrySet
	otherPackage misses
	partOfUpdate misses
}

func (u *entryUse) addAll(other *entryUse) {
	u.used.addAll(&other.used)
	u.otherPackage.addAll(other.otherPackage, &u.used)
	u.partOfUpdate.addAll(other.partOfUpdate, &u.used)
}

// A miss is a finding that an entry has almost accepted.
type miss struct {
	entry   int    // its position
	found   string // the package or the update
	lacking string // a CVE of the update that no entry accepts
}

// misses has the first miss of each entry.
type misses struct {
	entries *entrySet // nil while list is empty
	list    []miss
}

func (m *misses) add(next miss) {
	if m.entries == nil {
		m.entries = new(entrySet)
	}
	if !m.entries.has(next.entry) {
		m.entries.add(next.entry)
		m.list = append(m.list, next)
	}
}

// addAll adds the misses of the entries that are not used.
func (m *misses) addAll(other misses, used *entrySet) {
	for _, next := range other.list {
		if !used.has(next.entry) {
			m.add(next)
		}
	}
}

// notes describes the entries that had no effect in repos. complete means that repos has all scanned repositories.
// Only then does notes report entries that match no repository, because they could reveal hidden repositories.
func (l *allowlist) notes(use *entryUse, repos []meta.RepoName, complete bool) (all []string) {
	entries := slices.Clone(l.all)
	for _, m := range use.otherPackage.list {
		e := &entries[m.entry]
		e.idle = fmt.Sprintf("names the package %s, but the finding is in %s", e.Package, m.found)
		if e.WholePackage() {
			e.idle = "names a source package; name an installed package, such as " + m.found
		}
	}
	for _, m := range use.partOfUpdate.list {
		entries[m.entry].idle = fmt.Sprintf(
			"does not accept the update %s, which also fixes %s; accept all its CVEs, or the update", m.found, m.lacking)
	}

	for _, e := range entries {
		switch {
		case use.used.has(e.position):
		case e.idle != "":
			if complete || slices.ContainsFunc(repos, e.Covers) {
				all = append(all, e.Note(e.idle))
			}
		case complete && !slices.ContainsFunc(repos, e.Covers):
			all = append(all, e.Note("matches no repository that is scanned"))
		}
	}
	if more := len(all) - notesMax; more > 1 {
		all = append(all[:notesMax], fmt.Sprintf("%d more entries of the allowlist have no effect.", more))
	}
	return all
}
