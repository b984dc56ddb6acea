package agent

import (
	"context"
	"errors"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// formerMax limits ledger.Former, because the ledger is one record. The oldest entries become ordinary images.
const formerMax = resource.RolloutImagesMax

// retire moves the images of all rollouts but the present ones to l.Former. present has the results of keyOf.
func (a *Agent) retire(l *ledger, present map[string]bool) error {
	for _, key := range slices.Sorted(maps.Keys(l.Progress)) {
		if present[key] {
			continue
		}
		images, err := a.revisions.Images(l.Progress[key].Revision, "")
		if err != nil {
			return err
		}
		l.Former = a.leftovers(l, slices.Concat(l.Former, l.Progress[key].Leftovers, images), nil)
		delete(l.Progress, key)
	}
	l.Former = l.Former[max(len(l.Former)-formerMax, 0):]
	return nil
}

// tidyFormer forgets the images of former rollouts that are gone or have a new owner. A managed site removes the others
// as soon as they are replaced. It reports those that stay.
func (p *reconcilePass) tidyFormer(ctx context.Context) (err error) {
	before := len(p.l.Former)
	if before == 0 {
		return nil
	}
	var present []sites.Image
	for _, j := range p.jobs {
		present = append(present, j.images...)
	}
	p.l.Former = slices.DeleteFunc(p.leftovers(p.l, p.l.Former, present), func(i sites.Image) bool {
		m, _, err := p.Meta.StatManifest(i.Repository, i.Digest)
		return err == nil && !sites.ByRollout(m.Actor) && !p.ownsTag(i)
	})
	if p.managed && !p.frozen {
		err = p.removeFormer(ctx)
	}
	p.dirty = p.dirty || len(p.l.Former) < before
	for _, i := range p.l.Former {
		name := i.String()
		if !p.ownsTag(i) {
			name = string(i.Repository) + "@" + i.Digest.String()
		}
		p.kept.Leftovers = append(p.kept.Leftovers, name)
	}
	p.kept.LeftoverCount = len(p.l.Former)
	return err
}

// removeFormer removes the replaced images of former rollouts, by the rules for the leftovers of a present one.
func (p *reconcilePass) removeFormer(ctx context.Context) (errs error) {
	due := map[meta.RepoName][]sites.Image{}
	var rest []sites.Image
	for _, i := range p.l.Former {
		if p.replaced(i.Repository) {
			due[i.Repository] = append(due[i.Repository], i)
		} else {
			rest = append(rest, i)
		}
	}
	for _, repo := range slices.Sorted(maps.Keys(due)) {
		j := &rolloutJob{Name: "(former)", rolloutProgress: &rolloutProgress{Leftovers: due[repo]}}
		if p.moveAndDrop(ctx, j, nil, p.tagDeletions(ctx, j)) {
			errs = errors.Join(errs, p.removeLeftovers(ctx, j))
		}
		p.report.Notes = append(p.report.Notes, j.report.Problems...)
		rest = append(rest, j.Leftovers...)
	}
	p.l.Former = rest
	return errs
}

// replaced reports whether a present rollout has images of a repository, and all that name it are ready and may change
// tags now.
func (p *reconcilePass) replaced(repo meta.RepoName) (named bool) {
	for _, j := range p.jobs {
		switch {
		case j.rolloutProgress.Revision == "" || j.rolloutProgress.Revision != j.Rollout.Revision:
			// It may come to name the repository.
			return false
		case slices.Contains(j.repos.Bare, repo):
			return false
		case !j.repos.Served[repo]:
		case j.report.Missing.Any() || len(j.report.Problems) > 0 || j.report.Waits != "" || j.opens > 0 || p.stopped(j):
			return false
		default:
			named = true
		}
	}
	return named
}
