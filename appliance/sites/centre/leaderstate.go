package centre

import (
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"time"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// pages is the number of records in which the reports are saved.
	pages = 64
	// seenEvery is how often the time of a contact is saved if its report stays the same.
	seenEvery = time.Hour
	// healthSaveEvery limits how often a change of health is saved for one site, because a problem can flap.
	healthSaveEvery = 5 * time.Minute
	// missedMax is after how many missed syncs a site is away. slack is for the jitter and for slow lines.
	missedMax = 3
	slack     = 2 * time.Second
	// runsKept is how many earlier runs of a site are remembered.
	runsKept = 4
	// refusedMax limits the remembered names of refused sites.
	refusedMax = 10_000
)

// A contact is the last report of a site. It is immutable.
type contact struct {
	UID    string       `json:"uid"`   // of the Site
	Login  string       `json:"login"` // the beginning of the hash of the secret
	Report sites.Report `json:"report"`
	Peer   sites.Peer   `json:"peer"`
	Seen   time.Time    `json:"seen"`
	Epoch  string       `json:"epoch"`          // of the centre when the report came
	Runs   []string     `json:"runs,omitempty"` // before the one of the report, the latest first

	Disk    bool      `json:"disk,omitempty"`   // the site has no line
	Written time.Time `json:"written,omitzero"` // by the clock of the site, if the report has come on a disk
	// Restored is true if a later report was refused for its epoch. The site may have lost what Report lists.
	Restored bool `json:"restored,omitempty"`

	// These fields are not saved. They have monotonic times, and are zero until this leader gets a report.
	heard time.Time // when the report came
	saved time.Time // when the page was last marked for saving
	twice time.Time // when an earlier run came back

	healthSaved   time.Time // when a change of health has last marked the page; not saved
	healthUnsaved bool      // the health has changed since then

	// These fields are not saved either. They reveal copies of a machine.
	awaited []awaitedRun
	caSince time.Time // when this leader first got a report with this CA

	overtaken bool // the response to the report had another state, which the site may have taken; not saved
}

// leaderState is what the leader knows of the sites in one term.
type leaderState struct {
	term     uint64
	began    time.Time
	contacts [pages]map[string]*contact
	dirty    [pages]bool
	next     int                             // the page at which the search for a dirty one begins
	turns    map[string]map[string]time.Time // by rollout and site: when the turn ends without another sync
	refused  map[string]bool                 // sites whose logins were refused while the centre holds
}

func pageOf(site string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(site)) // never fails
	return int(h.Sum32() % pages)
}

// awayTimeout returns after how long without a report a site is away.
func (s *site) awayTimeout() time.Duration { return missedMax*s.spec.Interval() + slack }

// requireLeader returns an error unless this node leads. At the first call in a term, it reads the saved reports.
func (c *Centre) requireLeader(ctx context.Context) error {
	term, err := c.Term(ctx)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.memory.turns != nil && c.memory.term >= term {
		return nil
	}
	m := leaderState{term: term, began: time.Now(), turns: map[string]map[string]time.Time{}, refused: map[string]bool{}}
	for page := range pages {
		m.contacts[page] = map[string]*contact{}
		if err := reportsKind.Load(c.Meta.DB, "", strconv.Itoa(page), &m.contacts[page]); err != nil {
			c.Log.WarnContext(ctx, "cannot read the reports of some sites, they report again", "err", err)
		}
	}
	c.memory = m
	return nil
}

// contact returns the last report of a site, or nil.
func (l *leaderState) contact(s *site) *contact {
	if k := l.contacts[pageOf(s.name)][s.name]; k != nil && k.UID == s.uid {
		return k
	}
	return nil
}

// offline reports whether a site has missed too many syncs.
func (l *leaderState) offline(s *site, k *contact, now time.Time) bool {
	if !k.heard.IsZero() {
		return time.Since(k.heard) > s.awayTimeout()
	}
	// The last leader may have got later reports than the saved one.
	return time.Since(l.began) > s.awayTimeout() || now.Sub(k.Seen) > s.awayTimeout()+seenEvery+pages*saveEvery
}

// predates reports whether a connected site made a report before this term. An earlier leader may have sent the site
// another state since, and may have lost the later reports.
func (l *leaderState) predates(k *contact, now time.Time) bool {
	if k.Disk {
		return false
	}
	if !k.Written.IsZero() && now.Sub(k.Seen) > time.Since(l.began) { // a disk has brought the report
		return true
	}
	return k.heard.IsZero()
}

// turn gives a site a turn to fetch for a rollout, or ends its turn, and reports whether the site has one.
func (l *leaderState) turn(r *rollout, s *site, wants bool) bool {
	holders, now := l.turns[r.Name], time.Now()
	if holders == nil {
		holders = map[string]time.Time{}
		l.turns[r.Name] = holders
	}
	delete(holders, s.name)
	if !wants {
		return false
	}
	if len(holders) >= r.Concurrency {
		for name, until := range holders {
			if now.After(until) {
				delete(holders, name)
			}
		}
	}
	if len(holders) >= r.Concurrency {
		return false
	}
	holders[s.name] = now.Add(s.awayTimeout())
	return true
}

// allSaved reports whether no page has changed.
func (c *Centre) allSaved() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.Contains(c.memory.dirty[:], true)
}

// saveNext saves the next page that has changed.
func (c *Centre) saveNext(ctx context.Context) error {
	c.mu.Lock()
	m := &c.memory
	at := slices.Index(slices.Concat(m.dirty[m.next:], m.dirty[:m.next]), true)
	page := (m.next + at + pages) % pages
	m.next = (page + 1) % pages
	c.mu.Unlock()
	if at < 0 {
		return nil
	}
	if err := c.requireLeader(ctx); err != nil { // the page may be of an earlier term
		return err
	}
	return c.save(ctx, page)
}

// save saves a page. It leaves out the reports of deleted sites.
func (c *Centre) save(ctx context.Context, page int) error {
	c.saving.Lock()
	defer c.saving.Unlock()
	c.mu.Lock()
	kept := maps.Clone(c.memory.contacts[page])
	c.memory.dirty[page] = false
	c.mu.Unlock()
	maps.DeleteFunc(kept, func(name string, _ *contact) bool {
		_, err := c.Meta.Resource(resource.SiteKind, "", name)
		return errors.Is(err, meta.ErrNotFound)
	})
	err := reportsKind.PutCompressed(ctx, c.Meta, "", strconv.Itoa(page), kept)
	if err != nil {
		c.mu.Lock()
		c.memory.dirty[page] = true
		c.mu.Unlock()
	}
	return err
}
