package bundle

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// A blobSearch finds the blobs that the tagged images of a registry keep. It visits each manifest and each blob once,
// even if several repositories have it.
type blobSearch struct {
	Target
	manifests map[digest.Digest]bool
	blobs     map[digest.Digest]string // a repository that keeps each blob
	skipped   []Refusal                // the images and repositories that the registry did not show
	unread    []string                 // their repositories
}

// search reads all tagged images of the repositories.
func (t Target) search(ctx context.Context, repositories []string) (*blobSearch, error) {
	s := &blobSearch{Target: t, manifests: map[digest.Digest]bool{}, blobs: map[digest.Digest]string{}}
	for _, r := range repositories {
		tags, err := t.Tags(ctx, r)
		if err := s.skip(r, r, err); err != nil {
			return nil, err
		}
		for _, tag := range tags {
			d, err := t.resolveTag(ctx, r, tag)
			if err == nil && d != "" { // d is "" if the tag has been deleted meanwhile
				err = s.visitManifest(ctx, r, d, 0)
			}
			if err := s.skip(r, r+":"+tag, err); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// skip records why a name of a repository was not read, if the search can go on. Otherwise it returns err.
func (s *blobSearch) skip(repository, name string, err error) error {
	if !s.unreadable(err) && !isBlockRefusal(err) && !errors.Is(err, remote.ErrTruncated) {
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
		if is, err := s.blobIfShown(ctx, repository, d); is == kept || err != nil {
			return repository, err
		}
	}
	return "", nil
}

func (s *blobSearch) visitManifest(ctx context.Context, repository string, d digest.Digest, depth int) error {
	if s.manifests[d] || depth > depthMax {
		return nil
	}
	payload, _, err := s.read(ctx, repository, "manifests/"+d.String())
	if payload == nil || err != nil { // an index need not have all its children
		return err
	}
	s.manifests[d] = true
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
