package importer

import (
	"context"
	"slices"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
)

// listTags returns the tags of the source. Ollama's registry has no such list. If the list is absent, and the filter
// spells out its tags, listTags returns those that exist.
func (i *transfer) listTags(ctx context.Context, r remote.Repository) ([]string, error) {
	names, unlisted := i.from.Tags(ctx, r)
	isPattern := func(tag string) bool { return naming.TagPattern(tag).HasWildcards() }
	if len(names) > 0 || !remote.Missing(unlisted) || slices.ContainsFunc(i.filter.Tags, isPattern) {
		return names, unlisted
	}
	for _, tag := range i.filter.Tags {
		if d, err := i.Client.Current(ctx, r, tag); d != "" {
			names = append(names, tag)
		} else if !remote.Missing(err) {
			return nil, err
		}
	}
	if len(names) == 0 {
		return nil, unlisted
	}
	return names, nil
}
