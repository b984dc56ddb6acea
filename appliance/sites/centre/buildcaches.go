package centre

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/plain/human"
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
	r *rollout, spec resource.RolloutImages, repo meta.RepoName, tags []newest.Tag,
) (groups [][]newest.Tag, onlyCaches bool, err error) {
	if spec.Newest == 0 {
		return [][]newest.Tag{tags}, false, nil
	}

	var images, caches []newest.Tag
	for _, t := range tags {
		isCache, err := newest.IsBuildCache(c.Meta.DB, repo, t.Digest)
		if err != nil {
			return nil, false, err
		}
		if isCache {
			caches = append(caches, t)
		} else {
			images = append(images, t)
		}
	}

	named := namedCaches(spec, caches, images)
	if len(images)+len(named) == 0 {
		return [][]newest.Tag{tags}, true, nil
	}
	return [][]newest.Tag{images, named, r.chosenByPushOrder(spec, repo, tags, images)}, false, nil
}

// namedCaches returns the caches that an entry spells out, or matches by a pattern that matches none of the images.
func namedCaches(spec resource.RolloutImages, caches, images []newest.Tag) []newest.Tag {
	var patterns []resource.TagFilter
	for _, glob := range spec.Tags {
		patterns = append(patterns, resource.TagFilter{Tags: []string{glob}})
	}
	separates := func(r rune) bool { return strings.ContainsRune("^(:|)$", r) }
	for text := range strings.FieldsFuncSeq(spec.TagRegex, separates) {
		patterns = append(patterns, resource.TagFilter{TagRegex: text})
	}

	named := map[meta.Tag]bool{}
	for _, pattern := range patterns {
		fits, err := pattern.Compile()
		if err != nil { // a piece of an expression need not be valid
			continue
		}

		fitsImage := slices.ContainsFunc(images, func(t newest.Tag) bool { return fits(string(t.Name)) })
		if fitsImage || fits(anyTag) {
			continue
		}
		for _, t := range caches {
			named[t.Name] = named[t.Name] || fits(string(t.Name))
		}
	}
	return slices.DeleteFunc(slices.Clone(caches), func(t newest.Tag) bool { return !named[t.Name] })
}

// anyTag shows a pattern such as *, which names nothing, even in a repository without images.
const anyTag = "_any_"

// chosenByPushOrder returns the images of the present revision that are among the last pushed tags, if only a cache is
// no version. A stored revision may have chosen these by their push time, and sites must not lose a hotfix (I20).
func (r *rollout) chosenByPushOrder(
	spec resource.RolloutImages, repo meta.RepoName, tags, images []newest.Tag,
) (kept []newest.Tag) {
	if !usesPushOrder(spec, tags) || usesPushOrder(spec, images) {
		return nil
	}

	for _, t := range tags[:min(len(tags), spec.Newest)] {
		isImage := slices.ContainsFunc(images, func(i newest.Tag) bool { return i.Name == t.Name })
		if isImage && r.tags[sites.Image{Repository: repo, Tag: t.Name}.Name()] != "" {
			kept = append(kept, t)
		}
	}
	return kept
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
// A cache whose tag is deleted here still counts, because the sites may have its last copies.
func (c *Centre) describeLostReleases(r *rollout, next []sites.Image) (string, error) {
	present := slices.DeleteFunc(slices.Clone(r.images), c.isBlocked)
	if r.describeLargeRemoval(present, next) == "" {
		return "", nil // no manifest needs to be read
	}

	caches, err := c.cachesAmong(slices.Concat(present, next))
	if err != nil {
		return "", err
	}

	exempt := func(i sites.Image) bool {
		_, err := c.Meta.ResolveTag(i.Repository, i.Tag) // after any error, the image counts
		return err == nil && slices.Contains(caches, i.String())
	}
	return r.describeLargeRemoval(slices.DeleteFunc(present, exempt), slices.DeleteFunc(slices.Clone(next), exempt)), nil
}

// describeCaches names the selected build caches and the way to leave them out, or returns "".
func (s selectedImages) describeCaches(rollout string) string {
	const namesMax = 10
	names := slices.Compact(slices.Sorted(slices.Values(s.caches)))
	if len(names) == 0 {
		return ""
	}

	names = human.First(names, namesMax)
	return fmt.Sprintf("the rollout %s sends build caches, which can contain source code: %s; to leave them out, "+
		"%s, and select the images with tags or newest", rollout, strings.Join(names, ", "),
		problem.EditRollout.For(rollout))
}
