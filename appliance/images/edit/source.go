package edit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// registrySource is the [graph.Source] for a repository as the registry serves it to the caller of r. So the source of
// a copy may be a cache that does not have all parts yet.
type registrySource struct {
	graph.Stored
	editor *Editor
	r      *http.Request
}

func (s registrySource) Manifest(ctx context.Context, d digest.Digest) (string, []byte, error) {
	m, err := s.editor.manifest(s.r.WithContext(ctx), s.Repo, d.String())
	switch {
	case errors.Is(err, meta.ErrNotFound):
		err = graph.Absent(err)
	case errors.Is(err, api.ErrConflict): // a cache passes on the 412 of its upstream
		err = graph.Blocked(err)
	}
	return m.MediaType, m.Payload, err
}

func (s registrySource) Resolve(ctx context.Context, tag string) (digest.Digest, error) {
	var stale error
	if t := meta.Tag(tag); t != graph.FallbackTag(t.AttachedTo()) { // a cache reads that tag for its list of referrers
		stale = s.refresh(ctx, "/manifests/"+tag)
	}
	d, err := s.Stored.Resolve(ctx, tag)
	if err != nil && !errors.Is(err, graph.ErrAbsent) {
		return "", err
	}
	return d, cmp.Or(stale, err)
}

func (s registrySource) Referrers(ctx context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	stale := s.refresh(ctx, "/referrers/"+d.String())
	all, err := s.Stored.Referrers(ctx, d)
	return all, cmp.Or(err, stale)
}

// refresh makes a cache fetch a tag or a list of referrers. It returns [graph.ErrStale] if that fails, because a copy
// of a cached image must not depend on the upstream.
func (s registrySource) refresh(ctx context.Context, path string) error {
	if !s.editor.Cache.Asks(s.Repo) {
		return nil
	}
	a, err := s.editor.ask(s.r.WithContext(ctx), registryRequest{method: http.MethodGet, path: string(s.Repo) + path})
	switch {
	case errors.Is(err, meta.ErrNotFound) && !remote.StaleAbsence(a.status, a.head):
	case err != nil && !errors.Is(err, meta.ErrNotFound):
		return upstreamFailure(err)
	case strings.HasPrefix(a.head.Get("Warning"), "110 "):
		if _, names, blocked := strings.Cut(a.head.Get("Warning"), registry.BlockedReferrers); blocked {
			return graph.Stale(errors.New(registry.BlockedReferrers + strings.TrimSuffix(names, `"`)))
		}
		return fmt.Errorf("%w; copy the image again when the upstream responds", graph.ErrStale)
	}
	return nil
}

// upstreamFailure returns a failed response of a cache as [graph.ErrStale]. It drops the kind that
// [responseRecorder.err] gives to each 429 and 503, because that blames the metadata.
func upstreamFailure(err error) error {
	if text, is := strings.CutPrefix(err.Error(), meta.ErrUnavailable.Error()+": "); is {
		err = errors.New(text)
	}
	return graph.Stale(err)
}
