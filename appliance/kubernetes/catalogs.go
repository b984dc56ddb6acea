package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/meta"
)

// A recordedCatalog is a catalog with its record, which is zero if another tool has brought the catalog.
type recordedCatalog struct {
	api.Catalog
	record olm.Record
}

// A catalogSearch collects the catalogs of all repositories.
type catalogSearch struct {
	operator
	catalogs   []recordedCatalog
	registries []string // see [api.CatalogSetup]
}

// Catalogs implements [api.CatalogsOperator].
func (o operator) Catalogs(ctx context.Context) (api.CatalogSetup, error) {
	found := api.CatalogSetup{Catalogs: []api.Catalog{}}
	repos, err := o.repositories()
	if err != nil {
		return found, err
	}
	s := catalogSearch{operator: o}
	for _, repo := range repos {
		if err := cmp.Or(s.add(ctx, repo), ctx.Err()); err != nil {
			return found, fmt.Errorf("look for operator catalogs in %s: %w", repo, err)
		}
	}
	slices.SortFunc(s.catalogs, func(a, b recordedCatalog) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Image(), b.Image()))
	})
	for _, c := range s.catalogs {
		c.RenamedTo = s.renamedTo(c)
		if err := cmp.Or(s.locateOperators(ctx, &c), s.setExtractDir(ctx, &c.Catalog)); err != nil {
			c.Problem = err.Error()
		}
		found.Catalogs = append(found.Catalogs, c.Catalog)
	}
	found.Registries = slices.Compact(slices.Sorted(slices.Values(s.registries)))
	return found, ctx.Err()
}

// add adds the catalogs and the records of one repository.
func (s *catalogSearch) add(ctx context.Context, repo meta.RepoName) error {
	images, err := s.Meta.StoredManifests(repo, false)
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
			if record, err = s.record(repo, image.Digest); err != nil {
				return err
			}
		}
		catalogs, err := s.catalogsOf(ctx, repo, image, record)
		if err != nil {
			return err
		}
		for _, c := range catalogs {
			s.catalogs = append(s.catalogs, recordedCatalog{c, record})
		}
		s.registries = append(s.registries, record.Registries...)
	}
	return nil
}

// setExtractDir reads from the image of a catalog whether OLM must extract it.
func (s *catalogSearch) setExtractDir(ctx context.Context, c *api.Catalog) error {
	first, err := s.firstImage(c.Repository, c.Digest, nestedMax)
	if err != nil {
		return err
	}
	if !c.FileBased || first.Config == nil {
		return nil
	}

	config, found, err := s.imageConfig(ctx, c.Repository, first.Manifest)
	if err != nil {
		return fmt.Errorf("cannot check whether the CatalogSource needs extractContent: %w", err)
	}
	if found {
		c.ExtractDir = olm.ExtractDir(config)
	}
	return nil
}

// renamedTo returns the catalogs that a release before 1.6 would have loaded under the name of old. It returns none if
// a later bundle has asked for that name.
func (s *catalogSearch) renamedTo(old recordedCatalog) (images []string) {
	isTarget := old.record.RenamedFrom != "" && !strings.HasSuffix(old.Image(), old.record.RenamedFrom)
	if old.record.OwnName || isTarget {
		return nil
	}
	for _, c := range s.catalogs {
		prefix, fits := strings.CutSuffix("/"+old.Image(), "/"+c.record.RenamedFrom) // of bundle load --to
		if fits && c.Image() != old.Image() && strings.HasPrefix("/"+c.Image(), prefix+"/") {
			images = append(images, c.Image())
		}
	}
	return images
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
	ctx context.Context, repo meta.RepoName, image meta.StoredManifest, record olm.Record,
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

// catalogLabels returns the labels of a tagged image that is named like a catalog. This finds the catalogs that other
// tools have pushed.
func (i *Integration) catalogLabels(
	ctx context.Context, repo meta.RepoName, image meta.StoredManifest,
) (labels map[string]string, err error) {
	if !slices.ContainsFunc(image.Tags, func(t meta.Tag) bool { return olm.HasUsualName(string(repo), string(t)) }) {
		return nil, nil
	}
	first, err := i.firstImage(repo, image.Digest, nestedMax)
	if err == nil && first.Config != nil {
		labels, _ = i.labels(ctx, repo, first.Manifest) // an image without its configuration is useless for a cluster
	}
	return labels, err
}
