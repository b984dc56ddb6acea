package centre

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A build cache is no release, and can contain source code. But a site may build:
//
//	the entry of spec.images             its build caches
//	has no newest                        are sent
//	has newest, and names their tags     are sent, and have places of their own
//	has newest, and matches only caches  are sent
//	has newest otherwise                 are skipped

// competingTags returns the groups of tags from each of which an entry takes its newest. onlyCaches is set if these are
// build caches that the entry does not name.
func (c *Centre) competingTags(
	spec resource.RolloutImages, repo meta.RepoName, tags []newest.Tag,
) (groups [][]newest.Tag, onlyCaches bool, err error) {
	if spec.Newest == 0 {
		return [][]newest.Tag{tags}, false, nil
	}

	var images, named []newest.Tag
	for _, t := range tags {
		isCache, err := newest.IsBuildCache(c.Meta.DB, repo, t.Digest)
		if err != nil {
			return nil, false, err
		}
		if !isCache {
			images = append(images, t)
		} else if namesTag(spec, t.Name) {
			named = append(named, t)
		}
	}

	if len(images)+len(named) == 0 {
		return [][]newest.Tag{tags}, true, nil
	}
	return [][]newest.Tag{images, named}, false, nil
}

// namesTag reports whether an entry spells out a tag, in tags or as an alternative of tagRegex.
func namesTag(spec resource.RolloutImages, tag meta.Tag) bool {
	alternatives := strings.FieldsFunc(spec.TagRegex, func(r rune) bool { return strings.ContainsRune("^(:|)$", r) })
	return slices.Contains(spec.Tags, string(tag)) || slices.Contains(alternatives, string(tag))
}

// cachesAmong returns the names of the images that are build caches.
func (c *Centre) cachesAmong(images []sites.Image) (names []string, err error) {
	for _, i := range images {
		isCache, err := newest.IsBuildCache(c.Meta.DB, i.Repository, i.Digest)
		if err != nil {
			return nil, err
		}
		if isCache {
			names = append(names, i.String())
		}
	}
	return names, nil
}

// describeLostReleases is describeLargeRemoval, except that dropping blocked images or build caches stops no rollout.
func (c *Centre) describeLostReleases(r *rollout, next []sites.Image) (string, error) {
	present := slices.DeleteFunc(slices.Clone(r.images), c.isBlocked)
	if r.describeLargeRemoval(present, next) == "" {
		return "", nil // no manifest needs to be read
	}

	caches, err := c.cachesAmong(slices.Concat(present, next))
	if err != nil {
		return "", err
	}
	isCache := func(i sites.Image) bool { return slices.Contains(caches, i.String()) }
	return r.describeLargeRemoval(slices.DeleteFunc(present, isCache), slices.DeleteFunc(slices.Clone(next), isCache)), nil
}

// describeCaches names the selected build caches and the way to leave them out, or returns "".
func (s selectedImages) describeCaches(rollout string) string {
	const namesMax = 10
	names := slices.Compact(slices.Sorted(slices.Values(s.caches)))
	if len(names) == 0 {
		return ""
	}

	if more := len(names) - namesMax; more > 0 {
		names = append(names[:namesMax], fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("the rollout %s sends build caches, which can contain source code: %s; to leave them out, "+
		"run skerry rollout edit %[1]s, and select the images with tags or newest", rollout, strings.Join(names, ", "))
}
