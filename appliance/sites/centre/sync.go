package centre

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/sites"
)

// loginPart is how many characters of the hash of a secret tell one login of a site from the next.
const loginPart = 12

// siteName matches the names that a site can have, if they have at most siteNameMax bytes.
var siteName = lazy.Regexp(`^[a-z0-9.-]+$`)

const siteNameMax = 253

// A Sync is a report that came by line, with the credentials of its sender.
type Sync struct {
	Site   string
	Secret string
	Report sites.Report
}

// Sync takes the report of a site, and returns its state with its turns. It returns [api.ErrUnauthorized] for a wrong
// secret, and [api.ErrForbidden] for the secret of another site.
func (c *Centre) Sync(ctx context.Context, q Sync) (state sites.State, err error) {
	if err := c.requireLeader(ctx); err != nil {
		return state, err
	}
	s, l, err := c.authenticate(q.Secret)
	if errors.Is(err, api.ErrUnauthorized) {
		c.refuse(sites.SiteOf(q.Secret))
	}
	if err != nil {
		return state, err
	}
	if s.name != q.Site {
		return state, fmt.Errorf("%w: the site %s may sync only as itself", api.ErrForbidden, s.name)
	}
	state, rollouts, err := c.state(ctx, s)
	if err != nil {
		return state, err
	}
	r := &q.Report
	r.Trim()
	state.State = l.salted(state.State)
	state.NewKey = c.noteKey(ctx, s, l.SecretHash, r)
	if state.Hold {
		state.Lacks = c.lacks(r)
	}
	next := &contact{
		UID: s.uid, Login: l.SecretHash[:loginPart], Report: *r, Seen: c.Now(), Epoch: state.Epoch,
		Peer: sites.Peer{Epoch: r.Epoch, Counter: r.Counter, Heard: r.Seen}, // a report by line always counts
	}
	next.overtaken = r.State != state.State
	state.Order = next.Peer.Order(state.Epoch, state.Counter)
	c.mu.Lock()
	urgent := c.memory.recordContact(s, next)
	c.reported.Notify()
	state.Turns = c.memory.giveTurns(s, rollouts, r)
	c.mu.Unlock()
	if urgent { // the next leader must know what the site has lost
		if err := c.save(ctx, pageOf(s.name)); err != nil {
			c.Log.WarnContext(ctx, "cannot save the reports of sites", "err", err)
		}
	}
	listed := slices.ContainsFunc(rollouts, func(o *rollout) bool { return o.told.Attached != "" })
	if r.State == state.State && !r.Upgraded && (!r.Unlisted || !listed) {
		state.DesiredState = nil
	}
	return state, nil
}

// state returns the state of a site with the epoch and the counter of the centre, and the rollouts in this state.
// The caller must pass its digest through [login.salted].
func (c *Centre) state(ctx context.Context, s *site) (state sites.State, rollouts []*rollout, err error) {
	id, epoch, err := c.begin(ctx)
	if err != nil {
		return state, nil, err
	}
	state.Epoch = epoch
	state.Counter, _ = c.Meta.Position()
	if s, err = c.site(s.name); err != nil { // the content must be at least as new as the counter
		return state, nil, err
	}
	v, err := c.viewFor(ctx, s)
	if err != nil {
		return state, nil, err
	}
	state.DesiredState, state.State = v.wanted(s, id.Epoch != epoch)
	if !state.Hold {
		rollouts = v.of(s)
	}
	return state, rollouts, nil
}

// refuse remembers a site whose login was refused while the centre holds.
func (c *Centre) refuse(site string) {
	held, _ := c.held() // the caller has an error to return already
	c.mu.Lock()
	defer c.mu.Unlock()
	if held && len(site) <= siteNameMax && siteName().MatchString(site) && len(c.memory.refused) < refusedMax {
		c.memory.refused[site] = true
	}
}

// recordContact stores the new contact of a site. It returns true if the site has become worse without a new state.
// Then the caller must save the page at once.
func (l *leaderState) recordContact(s *site, next *contact) (urgent bool) {
	page, before := pageOf(s.name), l.contact(s)
	next.heard = time.Now()
	delete(l.refused, s.name)
	if before != nil && before.Login == next.Login {
		next.saved, next.healthSaved = before.saved, before.healthSaved
		next.healthUnsaved = before.healthUnsaved || !reflect.DeepEqual(before.Report.Health, next.Report.Health)
		next.followRuns(before, s.awayTimeout())
	}
	next.caSince = next.Seen
	if before != nil && !before.caSince.IsZero() && before.Report.OwnCA == next.Report.OwnCA {
		next.caSince = before.caSince
	}
	if before == nil || time.Since(next.saved) > seenEvery || !same(before.Report, next.Report) {
		l.dirty[page], next.saved = true, next.heard
	}
	if next.healthUnsaved && time.Since(next.healthSaved) > healthSaveEvery {
		l.dirty[page], next.healthSaved, next.healthUnsaved = true, next.heard, false
	}
	l.contacts[page][s.name] = next
	return before != nil && before.Report.State == next.Report.State && reportsComplete(&before.Report) &&
		!reportsComplete(&next.Report)
}

// same reports whether two reports differ only in their health, and in numbers that change all the time.
func same(a, b sites.Report) bool {
	a.Problem, b.Problem = a.ImageProblem(), b.ImageProblem()
	a.Health, a.NoPulls = b.Health, b.NoPulls
	a.Counter = b.Counter
	a.DiskFree = b.DiskFree
	a.Kept.ReclaimableBytes = b.Kept.ReclaimableBytes
	a.ReadySeconds = b.ReadySeconds
	return reflect.DeepEqual(a, b)
}

// reportsComplete reports whether a report names no missing image, and no problem with images.
func reportsComplete(r *sites.Report) bool {
	return r.ImageProblem() == "" && !slices.ContainsFunc(r.Rollouts, func(o sites.RolloutReport) bool {
		return o.Missing.Any() || len(o.Problems) > 0
	})
}

// giveTurns returns the rollouts for which a site may fetch now, and ends its other turns.
func (l *leaderState) giveTurns(s *site, rollouts []*rollout, r *sites.Report) (turns []string) {
	for _, o := range rollouts {
		got := r.Rollout(o.Name)
		needs := o.told.Revision != "" && !o.told.Paused && (got.Revision != o.told.Revision || got.Missing.Any())
		if l.turn(o, s, needs && r.CanFetch) {
			turns = append(turns, o.Name)
		}
	}
	for name, holders := range l.turns {
		if !slices.Contains(turns, name) {
			delete(holders, s.name)
		}
		if len(holders) == 0 {
			delete(l.turns, name)
		}
	}
	return turns
}
