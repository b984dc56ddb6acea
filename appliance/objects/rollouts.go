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

// requireFeature returns [meta.ErrLevel] unless all nodes know the kind and the fields of an object. An older leader
// would prune the images of rollouts, ignore a pin or an order, or evict the scan database. An older node would serve
// every image. A dry run fails likewise, and warns if the object would prevent a rollback.
func (o *Objects) requireFeature(ctx context.Context, k resource.Kind, doc []byte, dryRun bool) (err error) {
	var f meta.Feature
	switch k.Name {
	case resource.SiteKind:
		f, err = siteFeature(doc)
	case resource.RolloutKind:
		f, err = rolloutFeature(doc)
	case resource.ScannerKind:
		f, err = scannerFeature(doc)
	case resource.BlockKind:
		f, err = blockFeature(doc)
	case resource.WebhookKind:
		return o.requireWebhookFormat(ctx, doc, dryRun)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return o.require(ctx, f, dryRun)
}

// require is [meta.Store.Require], or its dry run.
func (o *Objects) require(ctx context.Context, f meta.Feature, dryRun bool) error {
	if !dryRun {
		return o.Meta.Require(ctx, f)
	}
	if n, older := NodeWithout(o.Meta.DB, f); older {
		return fmt.Errorf("%w: upgrade %s (%s)", meta.ErrLevel, n.Name, n.Version)
	}
	o.Meta.Preview(ctx, f)
	return nil
}

// siteFeature returns the newest feature that a Site uses.
func siteFeature(doc []byte) (meta.Feature, error) {
	s, err := resource.ReadSite(doc)
	if s.Spec.Managed {
		return meta.ManagedSites, err
	}
	return meta.Sites, err
}

// rolloutFeature returns the newest feature that a Rollout uses.
func rolloutFeature(doc []byte) (meta.Feature, error) {
	r, err := resource.ReadRollout(doc)
	isNew := func(entry resource.RolloutImages) bool {
		_, pattern := entry.Namespace()
		return pattern || entry.Order != ""
	}
	switch {
	case r.Spec.Revision != "":
		return meta.PinnedRollouts, err
	case slices.ContainsFunc(r.Spec.Images, isNew):
		return meta.OrderedRollouts, err
	}
	return meta.Sites, err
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
	if spec, err := o.Scanner(); err == nil && o.mixesDatabase(r, spec) { // the status reports an unreadable Scanner
		all = append(all, mixedWarning(r, spec))
	}
	return append(all, stops...), err
}

// hasRepositoryFor is like hasRepository, but also accepts a pattern.
func (o *Objects) hasRepositoryFor(entry resource.RolloutImages) bool {
	name, pattern := entry.Namespace()
	if !pattern {
		return o.hasRepository(meta.RepoName(name))
	}
	return o.hasRepositoryBelow(name, "")
}

// hasRepositoryBelow reports whether a namespace has a repository other than except. It returns true after an error.
func (o *Objects) hasRepositoryBelow(namespace string, except meta.RepoName) bool {
	next, _, err := o.Meta.Repositories(namespace+"/", 2)
	return err != nil || slices.ContainsFunc(next, func(repo meta.RepoName) bool {
		return repo != except && strings.HasPrefix(string(repo), namespace+"/")
	})
}
