package bundle

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
)

// Into returns the name of the repository into which a repository of the source is loaded.
func (l Loader) Into(repository string) string {
	name := strings.TrimPrefix(l.Prefix+"/"+repository, "/")
	if l.MaxDepth == 0 {
		return name
	}
	elements := strings.SplitN(name, "/", l.MaxDepth)
	last := len(elements) - 1
	elements[last] = strings.ReplaceAll(elements[last], "/", "-")
	return strings.Join(elements, "/")
}

// checkPlaces returns an error if two repositories would get the same name, and so overwrite each other's tags.
func (j *loadJob) checkPlaces(ctx context.Context) error {
	var names []string
	for _, r := range j.from.Repositories() {
		names = append(names, r.Name)
	}
	for _, n := range j.recalled() {
		names = append(names, n.Repository)
	}
	taken := map[string]string{}
	for _, name := range names {
		into := j.Into(name)
		if other, is := taken[into]; is && other != name {
			return fmt.Errorf("%s and %s would both become %s, so nothing was loaded: raise --max-depth, or load them "+
				"from separate bundles with different prefixes", other, name, into)
		}
		taken[into] = name
	}
	for _, name := range slices.Sorted(maps.Values(taken)) {
		if err := j.checkMarker(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// Upstream returns the HOST/PATH by which clusters name the images of the repository, or "" if it is unknown.
func (r Repository) Upstream() string { return cmp.Or(r.Origin, r.From, naming.Origin(r.Name)) }
