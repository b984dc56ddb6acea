package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/meta"
)

// Catalogs implements [api.CatalogsOperator].
func (o operator) Catalogs(ctx context.Context) (api.CatalogSetup, error) {
	found := api.CatalogSetup{Catalogs: []api.Catalog{}}
	repos, err := o.repositories()
	if err != nil {
		return found, err
	}
	for _, repo := range repos {
		if err := cmp.Or(o.addCatalogs(ctx, repo, &found), ctx.Err()); err != nil {
			return found, fmt.Errorf("look for operator catalogs in %s: %w", repo, err)
		}
	}
	slices.SortFunc(found.Catalogs, func(a, b api.Catalog) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Image(), b.Image()))
	})
	slices.Sort(found.Registries)
	found.Registries = slices.Compact(found.Registries)
	return found, nil
}

// addCatalogs adds the catalogs and the records of one repository.
func (i *Integration) addCatalogs(ctx context.Context, repo meta.RepoName, found *api.CatalogSetup) error {
	images, err := i.Meta.HeldManifests(repo, false)
	if err != nil && !meta.Absent(err) {
		return err
	}
	subjects := map[digest.Digest]bool{}
	for _, image := range images {
		subjects[image.Subject] = true
	}
	for _, image := range images {
		var record olm.Record
		if subjects[image.Digest] {
			if record, err = i.record(repo, image.Digest); err != nil {
				return err
			}
		}
		catalogs, err := i.catalogsOf(ctx, repo, image, record)
		if err != nil {
			return err
		}
		found.Catalogs = append(found.Catalogs, catalogs...)
		found.Registries = append(found.Registries, record.Registries...)
	}
	return nil
}

// record merges the records that are attached to an image.
func (i *Integration) record(repo meta.RepoName, image digest.Digest) (r olm.Record, err error) {
	var last digest.Digest
	for more := true; more; {
		var page []ocispec.Descriptor
		if page, more, err = i.Meta.Referrers(repo, image, olm.RecordType, last, namesPage); err != nil {
			return r, err
		}
		for _, artifact := range page {
			r.Add(artifact.Annotations)
			last = artifact.Digest
		}
	}
	return r, nil
}

// catalogsOf returns a catalog for each name of an image, or nil for an image that is not a catalog.
func (i *Integration) catalogsOf(
	ctx context.Context, repo meta.RepoName, image meta.HeldManifest, record olm.Record,
) (all []api.Catalog, err error) {
	c := api.Catalog{Repository: repo, Digest: image.Digest, FileBased: true, Filtered: record.Filtered}
	if !record.Catalog {
		labels, err := i.catalogLabels(ctx, repo, image)
		if c.FileBased = labels[olm.ConfigsLabel] != ""; !c.FileBased && labels[olm.DatabaseLabel] == "" {
			return nil, err
		}
	}
	if c.Since, err = i.Meta.RepositoryCreated(repo); err != nil {
		return nil, err
	}
	if record.Pinned {
		all = append(all, c)
	}
	for _, c.Tag = range image.Tags {
		all = append(all, c)
	}
	return all, nil
}

// catalogLabels returns the labels of a tagged image if its repository has index or catalog in its name. This finds
// the catalogs that other tools have pushed. To read all images would take minutes.
func (i *Integration) catalogLabels(
	ctx context.Context, repo meta.RepoName, image meta.HeldManifest,
) (labels map[string]string, err error) {
	name := path.Base(string(repo))
	if len(image.Tags) == 0 || !strings.Contains(name, "index") && !strings.Contains(name, "catalog") {
		return nil, nil
	}
	err = i.withImage(repo, image.Tags[0], func(_ meta.Tag, m manifest.Manifest) error {
		labels, _ = i.labels(ctx, repo, m) // an image without its configuration is useless for a cluster
		return nil
	})
	return labels, err
}
