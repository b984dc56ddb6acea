package scans

import (
	"fmt"
	"iter"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// repositories returns the names of all repositories.
func (s *Service) repositories() (all []meta.RepoName, err error) {
	for last := ""; ; last = string(all[len(all)-1]) {
		page, more, err := s.Meta.Repositories(last, 1000)
		if err != nil {
			return nil, fmt.Errorf("list repositories: %w", err)
		}
		all = append(all, page...)
		if !more {
			return all, nil
		}
	}
}

// A manifestTree has the manifests of a repository.
type manifestTree struct {
	all    []meta.StoredManifest
	listed map[digest.Digest]*meta.StoredManifest // by an index; nil if the repository lacks the manifest
}

// treeOf reads a repository. One that was deleted meanwhile is empty.
func (s *Service) treeOf(repo meta.RepoName) (t manifestTree, err error) {
	if t.all, err = s.Meta.StoredManifests(repo, false); err != nil && !meta.Absent(err) {
		return t, fmt.Errorf("list the images of %s: %w", repo, err)
	}
	t.listed = map[digest.Digest]*meta.StoredManifest{}
	for _, m := range t.all {
		for _, d := range m.Children {
			t.listed[d] = nil
		}
	}
	for at, m := range t.all {
		if _, is := t.listed[m.Digest]; is {
			t.listed[m.Digest] = &t.all[at]
		}
	}
	return t, nil
}

// A rootImage is an image as users see it: a manifest that has a tag, or that no index lists.
type rootImage struct {
	digest    digest.Digest
	tags      []meta.Tag
	platforms []digest.Digest // the stored ones
	absent    []digest.Digest
}

// roots returns the images of the repository.
func (t manifestTree) roots() iter.Seq[rootImage] {
	children := func(d digest.Digest) ([]digest.Digest, bool) {
		if m := t.listed[d]; m != nil {
			return m.Children, true
		}
		return nil, false
	}
	return func(yield func(rootImage) bool) {
		for _, m := range t.all {
			if len(m.Tags) == 0 && t.listed[m.Digest] != nil {
				continue
			}
			r := rootImage{digest: m.Digest, tags: m.Tags}
			r.descend(m.Children, children)
			if !yield(r) {
				return
			}
		}
	}
}

// descend finds the platforms below the manifests that r lists. It visits each manifest once.
func (r *rootImage) descend(listed []digest.Digest, children func(digest.Digest) (all []digest.Digest, stored bool)) {
	if len(listed) == 0 {
		r.platforms = []digest.Digest{r.digest}
		return
	}
	seen := map[digest.Digest]bool{}
	for queue := append([]digest.Digest{}, listed...); len(queue) > 0; queue = queue[1:] {
		d := queue[0]
		if seen[d] {
			continue
		}
		seen[d] = true
		switch below, stored := children(d); {
		case !stored:
			r.absent = append(r.absent, d)
		case len(below) == 0:
			r.platforms = append(r.platforms, d)
		default:
			queue = append(queue, below...)
		}
	}
}
