package graph_test

import (
	"context"
	"errors"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
)

// blocking is a source whose policy forbids one manifest.
type blocking struct {
	*repository
	blocked digest.Digest
}

func (b blocking) Manifest(ctx context.Context, d digest.Digest) (string, []byte, error) {
	if d == b.blocked {
		return "", nil, graph.ErrBlocked
	}
	return b.repository.Manifest(ctx, d)
}

func TestOnlyABlockedAttachmentIsAGap(t *testing.T) {
	r := newRepository()
	platform := r.put(nil)
	root := r.put(nil, platform)
	sbom := r.put(&platform)
	fallback := r.put(nil, sbom)
	r.tags[string(graph.FallbackTag(platform.Digest))] = fallback.Digest
	for _, d := range []digest.Digest{sbom.Digest, fallback.Digest} {
		g, err := graph.Walk(t.Context(), blocking{r, d}, root.Digest, graph.Options{})
		if err != nil || len(g.Gaps) != 1 || g.Gaps[0].Digest != d {
			t.Errorf("a blocked attachment gives the gaps %v and the error %v", g.Gaps, err)
		}
	}
	for _, d := range []digest.Digest{root.Digest, platform.Digest} {
		_, err := graph.Walk(t.Context(), blocking{r, d}, root.Digest, graph.Options{})
		if !errors.Is(err, graph.ErrBlocked) {
			t.Errorf("a blocked image gives the error %v", err)
		}
	}
}
