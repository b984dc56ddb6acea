// Package source makes a repository of another registry a [graph.Source], with as few requests as possible.
package source

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

// Client is the part of [remote.Client] that a [Registry] needs.
type Client interface {
	Tags(ctx context.Context, r remote.Repository) ([]string, error)
	TagPage(ctx context.Context, r remote.Repository) (tags []string, more bool, err error)
	Current(ctx context.Context, r remote.Repository, tag string) (digest.Digest, error)
	Manifest(ctx context.Context, r remote.Repository, d digest.Digest) (mediaType string, payload []byte, err error)
	ListReferrers(ctx context.Context, r remote.Repository, d digest.Digest) ([]ocispec.Descriptor, error)
	Has(ctx context.Context, r remote.Repository, d digest.Digest, size int64) (bool, error)
}

// A Registry is a repository of another registry. It remembers the tags, and whether there is a referrers API, so use a
// new one for each run. It is safe for concurrent use.
type Registry struct {
	Client Client
	// Ask calls f with the repository, or with its mirrors in turn. It may repeat a call that has failed.
	Ask func(ctx context.Context, f func(remote.Repository) error) error
	// Origin is the name of the repository itself. It is needed only if Ask has mirrors.
	Origin string
	// NoTagList requests each tag, without a look at the list of tags. That is cheaper for a single manifest.
	NoTagList bool
	// Remember is how many bytes of manifests are kept, so that images with a common manifest request it once. Docker Hub
	// limits these requests.
	Remember int

	reading wait.Locks[digest.Digest]
	recent  recentManifests

	lists   sync.Map           // from the name of a repository to its *tagList
	hasAPI  sync.Map           // from the name of a repository to whether it has the referrers API
	doubted sync.Map           // the tags that are requested even if they are not listed
	hides   atomic.Bool        // one of these tags exists
	listing wait.Locks[string] // by the name of a repository
}

// Resolve implements [graph.Source].
func (s *Registry) Resolve(ctx context.Context, tag string) (d digest.Digest, err error) {
	var stale error
	_, ofSignature := s.doubted.Load(tag)
	err = s.lookUp(ctx, ofSignature, func(r remote.Repository) error {
		found, err := s.resolveAt(ctx, r, tag)
		usable := found != "" && errors.Is(err, remote.ErrStale)
		if err != nil && !usable {
			return err
		}
		d, stale = found, err
		return nil
	})

	switch err = cmp.Or(err, stale); {
	case errors.Is(err, remote.ErrStale), errors.Is(err, errListed), errors.Is(err, remote.ErrUnsure), remote.Blocked(err):
		return d, graph.Stale(err)
	case remote.Absent(err):
		return "", graph.Absent(err)
	}
	return d, err
}

// Referrers implements [graph.Source].
func (s *Registry) Referrers(ctx context.Context, d digest.Digest) (all []ocispec.Descriptor, err error) {
	var incomplete error
	err = s.lookUp(ctx, false, func(r remote.Repository) error {
		if has, known := s.hasAPI.Load(r.Name); known && has != any(true) {
			return noReferrers(r)
		}

		listed, err := s.Client.ListReferrers(ctx, r, d)
		switch {
		case errors.Is(err, remote.ErrNoReferrers):
			s.hasAPI.LoadOrStore(r.Name, false)
			return noReferrers(r)
		case errors.Is(err, remote.ErrStale):
			incomplete = graph.Stale(err)
		case errors.Is(err, plain.ErrLimit):
			incomplete = err
		case err != nil:
			return err
		}
		all = listed
		s.hasAPI.Store(r.Name, true)
		return nil
	})

	switch {
	case errors.Is(err, remote.ErrUnsure):
		return all, graph.Stale(err)
	case errors.Is(err, remote.ErrNoReferrers):
		return nil, nil
	case errors.Is(err, remote.ErrUnlisted):
		return nil, graph.Stale(err)
	}
	return all, cmp.Or(err, incomplete)
}

// noReferrers returns an error that makes Ask try the next repository. A mirror that lacks the image also seems to lack
// the API.
func noReferrers(r remote.Repository) error {
	return &remote.Error{From: r.Name, Status: http.StatusNotFound, Err: remote.ErrNoReferrers}
}

// StatBlob returns nil if the repository has a blob, and [graph.ErrAbsent] if it does not.
func (s *Registry) StatBlob(ctx context.Context, b ocispec.Descriptor) error {
	err := s.Ask(ctx, func(r remote.Repository) error {
		_, err := s.Client.Has(ctx, r, b.Digest, b.Size) // the download checks the size
		return err
	})
	if remote.Absent(err) {
		return graph.Absent(err)
	}
	return err
}
