package admission

import (
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// DeniedTags returns the tags that have one of the failed platforms, and that machines could pull before. The names are
// sorted, and have the form REPOSITORY:TAG.
func (c *Checker) DeniedTags(unpassed []Unpassed) (names []string, err error) {
	for _, u := range unpassed {
		if u.State != Failed {
			continue
		}
		tags, err := c.tagsWith(u.Repository, u.Digest)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		for _, tag := range tags {
			lost, err := c.hasLostPlatform(u.Repository, tag)
			if err != nil && !meta.Absent(err) {
				return nil, err
			}
			if lost {
				names = append(names, fmt.Sprintf("%s:%s", u.Repository, tag))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// tagsWith returns the tags of a manifest, and those of the indexes that list it.
func (c *Checker) tagsWith(repo meta.RepoName, d digest.Digest) (all []meta.Tag, err error) {
	indexes, err := c.db.Containing(repo, d)
	if err != nil {
		return nil, err
	}
	for _, image := range append(indexes, d) {
		tags, err := c.db.TagsOn(repo, image)
		if err != nil {
			return nil, err
		}
		all = append(all, tags...)
	}
	return all, nil
}

// hasLostPlatform reports whether an earlier image of a tag serves a platform that fails in the present one. A deleted
// image counts, because it may have passed (I15).
func (c *Checker) hasLostPlatform(repo meta.RepoName, tag meta.Tag) (bool, error) {
	history, err := c.db.History(repo, tag)
	if err != nil || len(history) < 2 {
		return false, err
	}
	present, err := c.partsOf(repo, history[0].Digest, nil)
	if err != nil {
		return false, err
	}
	for _, event := range history[1:] {
		if event.Digest == history[0].Digest {
			continue
		}
		if _, _, err := c.db.StatManifest(repo, event.Digest); meta.Absent(err) {
			return present.failsFor(imagePart{}), nil
		}
		earlier, err := c.partsOf(repo, event.Digest, nil)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(earlier.served(), present.failsFor) {
			return true, nil
		}
	}
	return false, nil
}

// failsFor reports whether a machine that runs a part of another image may get a failed part of this image.
func (p imageParts) failsFor(other imagePart) bool {
	return slices.ContainsFunc(p, func(part imagePart) bool {
		return part.State == Failed && (part.platform == other.platform || part.platform == "" || other.platform == "")
	})
}
