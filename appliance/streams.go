package appliance

import (
	"context"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// importTag imports a tag of an image stream from its upstream.
func (a *Appliance) importTag(ctx context.Context, repo meta.RepoName, tag meta.Tag) error {
	return a.cache.ImportTag(ctx, repo, tag)
}

// streamImageLacks returns why an image of a stream cannot be pulled, or "".
func (a *Appliance) streamImageLacks(ctx context.Context, repo meta.RepoName, f imagestream.Found) (string, error) {
	return a.cache.Lacks(ctx, whole.Checker{Meta: a.meta.DB, Stat: a.storage.Glance}, repo, f)
}

// activities returns the recent activities for the console, which hides those of earlier projects.
func (a *Appliance) activities() ([]api.Activity, error) {
	all, err := a.access.Activities()
	a.kubernetes.MarkFormer(all)
	return all, err
}
