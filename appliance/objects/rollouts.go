package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// prepareSite returns [meta.ErrLevel] unless all nodes know the fields of a Site.
func (o *Objects) prepareSite(ctx context.Context, doc []byte) error {
	s, err := resource.ReadSite(doc)
	if err != nil {
		return err
	}
	if s.Spec.Managed {
		return o.Meta.RequireFleets(ctx)
	}
	return o.Meta.RequireMoveTags(ctx)
}

// prepareRollout returns [meta.ErrLevel] unless all nodes know the fields of a Rollout. An older leader would ignore a
// pin or an order, and send other images to the sites.
func (o *Objects) prepareRollout(ctx context.Context, doc []byte) error {
	r, err := resource.ReadRollout(doc)
	if err != nil {
		return err
	}
	isNew := func(entry resource.RolloutImages) bool {
		_, pattern := entry.Namespace()
		return pattern || entry.Order != ""
	}
	if r.Spec.Revision != "" || slices.ContainsFunc(r.Spec.Images, isNew) {
		return o.Meta.RequireFleets(ctx)
	}
	return o.Meta.RequireMoveTags(ctx)
}

// rolloutWarnings returns why an applied Rollout selects too much, or sends nothing. shown has its status.
func (o *Objects) rolloutWarnings(d resource.Document, old, shown []byte, dryRun bool) ([]string, error) {
	r, err := resource.ReadRollout(shown)
	if err != nil {
		return nil, err
	}
	var stops []string
	for n, entry := range r.Spec.Images {
		if !o.hasRepositoryFor(entry) {
			stops = append(stops, fmt.Sprintf("spec.images[%d] matches no tag: repository %s not found. This stops the "+
				"entire rollout; push an image there, or run skerry rollout edit %s", n, entry.Repository, r.Name))
		}
	}
	stalled := r.Status != nil && (r.Status.State == api.StateDegraded || r.Status.State == api.StateWaiting)
	if stalled && !dryRun && len(stops) == 0 { // in a dry run, the status is that of the stored object
		stops = []string{r.Status.State + ": " + r.Status.Problem}
	}
	all, err := d.RolloutWarnings(old)
	return append(all, stops...), err
}

// hasRepositoryFor is like hasRepository, but also accepts a pattern.
func (o *Objects) hasRepositoryFor(entry resource.RolloutImages) bool {
	name, pattern := entry.Namespace()
	if !pattern {
		return o.hasRepository(meta.RepoName(name))
	}
	next, _, err := o.Meta.Repositories(name+"/", 1)
	return err != nil || len(next) > 0 && strings.HasPrefix(string(next[0]), name+"/")
}
