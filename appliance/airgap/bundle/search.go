package bundle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// A blobSearch finds the blobs of the images that a registry keeps. It visits a manifest in each of its repositories,
// because one of them may be a cache, or lack a platform.
type blobSearch struct {
	Target
	visited map[string]bool          // by REPOSITORY@DIGEST
	blobs   map[digest.Digest]string // a repository that keeps each blob
	tags    map[string][]Named       // the readable tags of each repository
	skipped []Refusal                // the images and repositories that the registry did not show
	unread  []string                 // their repositories
}

// search reads the tagged images of the repositories, and the untagged images that the registry keeps.
func (t Target) search(ctx context.Context, repositories []string) (*blobSearch, error) {
	s := &blobSearch{Target: t, visited: map[string]bool{}, blobs: map[digest.Digest]string{}}
	s.tags = map[string][]Named{}
	for _, repository := range repositories {
		if err := s.visitTags(ctx, repository); err != nil {
			return nil, err
		}
	}
	return s, s.visitUntagged(ctx)
}

func (s *blobSearch) visitTags(ctx context.Context, repository string) error {
	tags, err := s.Tags(ctx, repository)
	if err := s.skip(repository, repository, err); err != nil {
		return err
	}
	for _, tag := range tags {
		d, err := s.resolveTag(ctx, repository, tag)
		if err == nil && d != "" { // d is "" if the tag has been deleted meanwhile
			err = s.visitManifest(ctx, repository, d, 0)
			if err == nil {
				s.tags[repository] = append(s.tags[repository], Named{Repository: repository, Tag: tag, Digest: d})
			}
		}
		if err := s.skip(repository, repository+":"+tag, err); err != nil {
			return err
		}
	}
	return nil
}

func (s *blobSearch) visitUntagged(ctx context.Context) error {
	if s.Untagged == nil {
		return nil
	}
	images, incomplete, err := s.Untagged(ctx)
	if err != nil {
		return fmt.Errorf("list the untagged images: %w", err)
	}
	if incomplete != "" {
		s.skipped = append(s.skipped, Refusal{Name: "untagged images", Why: incomplete})
	}
	for _, repository := range slices.Sorted(maps.Keys(images)) {
		for _, d := range images[repository] {
			if err := s.skip(repository, repository+"@"+d.String(), s.visitManifest(ctx, repository, d, 0)); err != nil {
				return err
			}
		}
	}
	return nil
}

// isDenial reports whether a role, a block or the gate has denied a read.
func isDenial(err error) bool {
	refused, is := errors.AsType[*RefusedError](err)
	return is && (refused.Status == http.StatusForbidden || refused.head.Get(admission.Header) != "")
}

// skip records why a name of a repository was not read, if the search can go on. Otherwise it returns err.
func (s *blobSearch) skip(repository, name string, err error) error {
	if !s.unreadable(err) && !isDenial(err) && !errors.Is(err, remote.ErrTruncated) {
		return err
	}
	s.skipped = append(s.skipped, Refusal{Name: name, Why: err.Error()})
	if !slices.Contains(s.unread, repository) {
		s.unread = append(s.unread, repository)
	}
	return nil
}

// repoWithBlob returns a repository that has a blob, or "". Harbor shows the blobs of an image that it blocks.
func (s *blobSearch) repoWithBlob(ctx context.Context, d digest.Digest) (string, error) {
	if s.blobs[d] != "" {
		return s.blobs[d], nil
	}
	for _, repository := range s.unread {
		if is, err := s.blobIfShown(ctx, repository, d); is == kept || err != nil && !isDenial(err) {
			return repository, err
		}
	}
	return "", nil
}

func (s *blobSearch) visitManifest(ctx context.Context, repository string, d digest.Digest, depth int) error {
	name := repository + "@" + d.String()
	if s.visited[name] || depth > depthMax {
		return nil
	}
	payload, _, err := s.read(ctx, repository, "manifests/"+d.String())
	if payload == nil || err != nil { // an index need not have all its children
		return err
	}
	s.visited[name] = true
	refs := referencesOf(manifest.Stored(payload))
	for _, b := range slices.Concat(refs.blobs, refs.optional) {
		if s.blobs[b.Digest] != "" {
			continue
		}
		is, err := s.blob(ctx, repository, b.Digest)
		if err != nil {
			return err
		}
		if is == kept { // a cached blob may be evicted before the bundle arrives
			s.blobs[b.Digest] = repository
		}
	}
	for _, m := range refs.manifests {
		err := s.visitManifest(ctx, repository, m.Digest, depth+1)
		if err := s.skip(repository, repository+"@"+m.Digest.String(), err); err != nil {
			return err
		}
	}
	return nil
}
