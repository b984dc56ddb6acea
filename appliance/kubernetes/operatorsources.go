package kubernetes

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// Components returns the images that a catalog lists, as HOST/PATH@DIGEST or HOST/PATH:TAG.
type Components func(ctx context.Context, repo meta.RepoName, d digest.Digest) ([]string, error)

// locateOperators finds out which mirrors the operators of a catalog need.
func (s *catalogSearch) locateOperators(ctx context.Context, c *recordedCatalog) error {
	if c.record.Catalog && naming.Origin(string(c.Repository)) != "" {
		return nil // a bundle has stored the operators under their full names
	}
	first, err := s.firstImage(c.Repository, c.Digest, nestedMax)
	if err != nil || first.Config == nil {
		return err
	}
	images, err := s.components(ctx, c.Repository, first.digest)
	if err != nil {
		return err
	}
	byHost := map[string][]string{}
	for _, image := range slices.Compact(slices.Sorted(slices.Values(images))) {
		host, name, _ := strings.Cut(image, "/")
		byHost[host] = append(byHost[host], name)
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		source, err := s.locateSource(c, host, byHost[host])
		if err != nil {
			return err
		}
		c.Sources = append(c.Sources, source)
	}
	return nil
}

// locateSource looks for the images of one registry, under their usual names and below the prefixes of the catalog.
func (s *catalogSearch) locateSource(c *recordedCatalog, host string, names []string) (api.OperatorSource, error) {
	source := api.OperatorSource{Registry: host}
	usual := remote.Place(host)
	var prefixes []string // the nearest first, so that a later copy under the usual name changes no rule
	for dir := path.Dir(string(c.Repository)); dir != "."; dir = path.Dir(dir) {
		prefixes = append(prefixes, dir, dir+"/"+usual)
	}
	prefixes = append(prefixes, usual, "")
	for _, name := range names {
		prefix, found, err := s.firstPrefix(prefixes, name)
		switch {
		case err != nil:
			return source, err
		case !found && c.record.Catalog: // the load has reported the image, or the file has blocked it
		case !found:
			source.Missing++
		case prefix == "":
			s.registries = append(s.registries, host)
		case prefix == usual:
		case !strings.Contains(name, "@"): // a tag mirror would let a pusher replace any image of the registry
			source.Missing++
		case !slices.Contains(source.Prefixes, prefix):
			source.Prefixes = append(source.Prefixes, prefix)
		}
	}
	return source, nil
}

// firstPrefix returns the first prefix below which this registry has the image PATH@DIGEST or PATH:TAG.
func (s *catalogSearch) firstPrefix(prefixes []string, name string) (prefix string, found bool, err error) {
	repository, tag, d, err := remote.Cut(name)
	if err != nil {
		return "", false, err
	}
	for _, prefix := range prefixes {
		repo := meta.RepoName(path.Join(prefix, repository))
		if d != "" {
			_, _, err = s.Meta.StatManifest(repo, d)
		} else {
			_, _, err = s.Meta.StatTag(repo, meta.Tag(tag))
		}
		if !meta.Absent(err) {
			return prefix, err == nil, err
		}
	}
	return "", false, nil
}
