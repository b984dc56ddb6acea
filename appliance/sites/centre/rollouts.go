package centre

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

func noRollout(name string) error {
	return fmt.Errorf("%w: there is no rollout %.100q; run skerry rollout list", meta.ErrNotFound, name)
}

// Rollouts is [api.SitesOperator.Rollouts].
func (c *Centre) Rollouts(ctx context.Context, name string) (api.Rollouts, error) {
	result := api.Rollouts{Rollouts: []api.RolloutStatus{}}
	t, err := c.table(ctx)
	if err != nil {
		return result, err
	}
	if name != "" && t.rollout(name) == nil {
		return result, noRollout(name)
	}
	all, err := c.list()
	if err != nil {
		return result, err
	}
	for _, r := range t.rollouts {
		if name == "" || name == r.Name {
			result.Rollouts = append(result.Rollouts, t.status(r, all, name != ""))
		}
	}
	for _, w := range t.withdrawals {
		if !w.Lifted && (name == "" || t.rollout(name).repos[w.Repository]) {
			result.Withdrawals = append(result.Withdrawals, w)
		}
	}
	if t.held {
		result.Hold = t.hold(all)
	}
	return result, nil
}

// status returns the state of a rollout.
func (t *tableBuilder) status(r *rollout, all siteCache, details bool) api.RolloutStatus {
	rows := t.rows(all, r.Selects, r)
	s := api.RolloutStatus{
		Name: r.Name, Revision: r.history.present(), Images: len(r.images), Sites: len(rows), States: map[string]int{},
		Pinned: r.Spec.Revision, Paused: r.Spec.Paused, Pending: r.history.Pending, Warning: r.history.Warning,
		LeftOut: r.history.LeftOut, Note: r.history.Note,
	}
	for _, i := range r.images {
		s.Bytes += i.Size
		if details {
			s.Names = append(s.Names, i.String()+"@"+i.Digest.String())
		}
	}
	for _, row := range rows {
		s.States[row.State]++
	}
	s.Ready = s.States[api.StateReady]
	if details {
		s.Table = rows
	}
	switch overlap := t.overlap(r, all); {
	case t.held:
		s.State = api.StateHeld
		s.Problem = sites.HeldProblem
	case t.stalled != nil:
		s.State = api.StateDegraded
		s.Problem = "the rollouts cannot be updated: " + t.stalled.Error()
	case r.history.State != "":
		s.State = r.history.State
		s.Problem = r.history.Problem
	case overlap != "":
		s.State, s.Problem = api.StateOverlap, overlap
	case r.Spec.Paused:
		s.State = api.StatePaused
	case s.Sites == 0:
		s.State = api.StateWaiting
		s.Problem = "the rollout selects no site; run skerry site list -o wide to see the labels"
	case s.Ready < s.Sites:
		s.State, s.Problem = api.StateProgressing, summary(s.States)
	case r.history.AwaitsPass:
		s.State = api.StateWaiting
	default:
		s.State = api.StateReady
	}
	if s.Problem == "" && len(s.LeftOut) > 0 {
		s.Problem = s.LeftOut[0]
	}
	return s
}

// summary counts the sites that are not ready, for example "2 Failed, 1 Away".
func summary(states map[string]int) string {
	var parts []string
	for _, state := range api.SiteStates() {
		if n := states[state]; n > 0 && state != api.StateReady {
			parts = append(parts, strconv.Itoa(n)+" "+state)
		}
	}
	return strings.Join(parts, ", ")
}

// overlap describes a tag that r and another rollout of one site name with different images. It returns "" if there is
// none.
func (t *tableBuilder) overlap(r *rollout, all siteCache) string {
	own := make(map[sites.Name]sites.Ref, len(r.images))
	for _, i := range r.images {
		own[i.Name()] = i.Ref()
	}
	for _, other := range t.rollouts {
		at := slices.IndexFunc(other.images, func(i sites.Image) bool {
			ref, named := own[i.Name()]
			return named && ref != i.Ref()
		})
		if at < 0 {
			continue
		}
		for _, s := range all.sites {
			if r.Selects(s.value.labels) && other.Selects(s.value.labels) {
				return fmt.Sprintf("the rollout %s has another image for %s; at the sites of both, %s decides",
					other.Name, other.images[at], min(r.Name, other.Name))
			}
		}
	}
	return ""
}

// hold compares the reports with what a restored centre has.
func (t *tableBuilder) hold(all siteCache) *api.Hold {
	h := &api.Hold{Backup: t.centre.Meta.EpochEnd()}
	known := map[sites.Ref]bool{}
	for _, w := range t.withdrawals {
		ref := sites.Ref{Repository: w.Repository, Digest: w.Digest}
		known[ref] = known[ref] || !w.Lifted
	}
	revisions := map[string]bool{}
	holders := map[partialRevision]string{}
	t.centre.mu.Lock()
	m := &t.centre.memory
	for _, name := range slices.Sorted(maps.Keys(all.sites)) {
		k := m.contact(all.sites[name].value)
		if k == nil || k.Epoch != t.epoch || !k.Report.Held { // only then the site has compared the withdrawals
			h.Silent++
			continue
		}
		for _, w := range k.Report.Withdrawals {
			if ref := (sites.Ref{Repository: w.Repository, Digest: w.Digest}); !known[ref] {
				known[ref] = true
				h.Withdrawals = append(h.Withdrawals, w)
			}
		}
		for _, got := range k.Report.Rollouts {
			r := t.rollout(got.Name)
			if got.Revision != "" && (r == nil || !slices.Contains(r.history.Revisions, got.Revision)) {
				revisions[got.Name+"@"+got.Revision.String()] = true
				has := partialRevision{got.Revision, string(got.Missing)}
				holders[has] = cmp.Or(holders[has], name)
			}
		}
	}
	h.Revisions = slices.Sorted(maps.Keys(revisions))
	h.Refused = slices.Sorted(maps.Keys(m.refused))
	t.centre.mu.Unlock()
	t.centre.addLost(h, holders, known)
	return h
}

// ChangeRollout is [api.SitesOperator.ChangeRollout].
func (c *Centre) ChangeRollout(ctx context.Context, q api.RolloutChange) (result api.RolloutChanged, err error) {
	if err := c.requireLeader(ctx); err != nil {
		return result, err
	}
	if q.Restored {
		return result, c.endHold(ctx)
	}
	v, err := c.view()
	if err != nil {
		return result, err
	}
	r := v.rollout(q.Name)
	if r == nil {
		return result, noRollout(q.Name)
	}
	if r.Spec.Paused != q.Pause {
		spec := r.Spec
		spec.Paused = q.Pause
		if err := c.applySpec(ctx, r, spec); err != nil {
			return result, err
		}
	}
	if q.Pause {
		return result, nil
	}
	return c.accept(ctx, r)
}

// accept lets a rollout take the revision that has waited in before. So it accepts only a change that the status has
// shown, and none that was made during a pause.
func (c *Centre) accept(ctx context.Context, before *rollout) (result api.RolloutChanged, err error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	now := func() (*rollout, error) {
		v, err := c.view()
		if err == nil && v.rollout(before.Name) == nil {
			err = noRollout(before.Name)
		}
		return v.rollout(before.Name), err
	}
	r, err := now()
	if err == nil {
		err = c.resolve(ctx, r, before.history.Pending)
	}
	if err == nil {
		r, err = now()
	}
	if err != nil {
		return result, err
	}
	if before.history.Pending != "" && r.history.present() == before.history.Pending {
		result.Accepted = strings.TrimSuffix(before.history.Problem, resumeAdvice(r.Name))
	}
	result.Waits = r.history.Problem
	held, err := c.held()
	if held {
		result.Waits = sites.HeldProblem
	}
	return result, err
}

// endHold lets a restored centre change its sites again.
func (c *Centre) endHold(ctx context.Context) error {
	if held, err := c.held(); err != nil {
		return err
	} else if !held {
		return fmt.Errorf("%w: the sites are not held; to resume a rollout, give its name", api.ErrConflict)
	}
	id, epoch, err := c.begin(ctx)
	if err != nil {
		return err
	}
	id.Epoch = epoch
	doc, err := json.Marshal(id) //nolint:gosec // stored as a secret
	if err != nil {
		return err
	}
	if err := c.Meta.PutSecret(ctx, identitySecret, doc); err != nil {
		return err
	}
	return c.lost.Sweep(ctx, nil)
}
