package scans

import (
	"maps"
	"slices"
	"sync"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/meta"
)

// One entry can accept thousands of findings in each image, so a list must not judge each of them (ADR 237). A report
// judges a package once for all successive repositories that have the same entries. The allowlist then keeps the sum
// for each image, which is valid as long as the allowlist, because a segment never changes.

// A tally is the effect of an allowlist on a package or an image.
type tally struct {
	ignored results.Counts
	use     entryUse
}

// A tallyCache has the tallies of images. They must not be changed.
type tallyCache struct {
	mu       sync.Mutex // guards segments and their content
	segments map[segmentName]segmentTallies
}

type segmentTallies struct {
	images   map[results.Key]*tally
	distinct map[tallyKey]*tally // lets images share equal tallies
}

type tallyKey struct {
	ignored results.Counts
	used    entrySet
	misses  int
}

// keepOnly drops the tallies of all other segments.
func (c *tallyCache) keepOnly(segments []*results.Segment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := map[segmentName]segmentTallies{}
	for _, s := range segments {
		name := segmentName{s.Dir, s.Sum}
		tallies, known := c.segments[name]
		if !known {
			tallies = segmentTallies{map[results.Key]*tally{}, map[tallyKey]*tally{}}
		}
		kept[name] = tallies
	}
	c.segments = kept
}

// get returns the tally of an image, or nil.
func (c *tallyCache) get(s *results.Segment, image results.Key) *tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.segments[segmentName{s.Dir, s.Sum}].images[image]
}

// put stores the tally of an image, and returns it or an equal one.
func (c *tallyCache) put(s *results.Segment, image results.Key, t *tally) *tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	tallies, known := c.segments[segmentName{s.Dir, s.Sum}]
	if !known {
		return t
	}

	packages, updates := t.use.otherPackage.list, t.use.partOfUpdate.list
	key := tallyKey{t.ignored, t.use.used, len(packages) + len(updates)}
	if old := tallies.distinct[key]; old != nil &&
		slices.Equal(old.use.otherPackage.list, packages) && slices.Equal(old.use.partOfUpdate.list, updates) {
		t = old
	}
	tallies.distinct[key], tallies.images[image] = t, t
	return t
}

// A tallier finds the tallies for one report.
type tallier struct {
	*allowlist
	selections map[*results.Segment]*results.Selection
	packages   map[*results.Selected]*packageTally

	repo     meta.RepoName // of the last image
	covering *entrySet     // the entries that cover repo; replaced only if they differ
}

type packageTally struct {
	covering *entrySet // for which the tally is valid
	tally
}

func newTallier(l *allowlist) *tallier {
	return &tallier{
		allowlist: l, selections: map[*results.Segment]*results.Selection{},
		packages: map[*results.Selected]*packageTally{}, covering: new(entrySet),
	}
}

// ofImage returns the tally of a platform.
func (t *tallier) ofImage(repo meta.RepoName, segment *results.Segment, entry *results.Entry) (*tally, error) {
	if known := t.tallies.get(segment, entry.Key); known != nil {
		return known, nil
	}

	t.setRepository(repo)
	var sum tally
	err := t.selection(segment).In(entry, func(p *results.Selected) {
		part := t.ofPackage(p)
		sum.ignored.AddAll(&part.ignored, 1)
		sum.use.addAll(&part.use)
	})
	if err != nil {
		return nil, err
	}

	kept := &tally{ignored: sum.ignored}
	kept.use.addAll(&sum.use) // drops the misses of entries that a later package has used
	return t.tallies.put(segment, entry.Key, kept), nil
}

func (t *tallier) setRepository(repo meta.RepoName) {
	if repo == t.repo {
		return
	}
	t.repo = repo
	var covering entrySet
	for _, e := range t.all {
		if e.Covers(repo) {
			covering.add(e.position)
		}
	}
	if covering != *t.covering {
		t.covering = &covering
	}
}

func (t *tallier) selection(segment *results.Segment) *results.Selection {
	if t.selections[segment] == nil {
		var whole func(*results.Hit) bool
		if len(t.byPackage) > 0 {
			whole = t.mentions
		}
		t.selections[segment] = segment.Select(slices.Collect(maps.Keys(t.byID)), whole)
	}
	return t.selections[segment]
}

// ofPackage returns the tally of a package in t.repo. It counts the findings that have an [allowlist.reason].
func (t *tallier) ofPackage(p *results.Selected) *tally {
	sum := t.packages[p]
	if sum == nil {
		sum = new(packageTally)
		t.packages[p] = sum
	}
	if sum.covering == t.covering {
		return &sum.tally
	}

	*sum = packageTally{covering: t.covering}
	for _, h := range p.Hits {
		if t.reasonOfID(t.repo, h, &sum.use) != "" {
			sum.ignored.Add(h.Level, h.FixedIn != "", 1)
		}
	}
	if p.Whole != nil && t.reasonOfPackage(t.repo, p.Whole, &sum.use) != "" {
		sum.ignored = p.Counts
	}
	return &sum.tally
}
