package source

import (
	"context"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
)

// Manifest implements [graph.Source].
func (s *Registry) Manifest(ctx context.Context, d digest.Digest) (mediaType string, payload []byte, err error) {
	unlock, err := s.reading.Lock(ctx, d)
	if err != nil {
		return "", nil, err
	}
	defer unlock()
	if m, known := s.recent.get(d); known {
		return m.mediaType, m.payload, nil
	}
	err = s.Ask(ctx, func(r remote.Repository) (err error) {
		mediaType, payload, err = s.Client.Manifest(ctx, r, d)
		return err
	})
	switch {
	case err == nil:
		s.recent.add(d, recentManifest{mediaType, payload}, s.Remember)
	case remote.Missing(err):
		err = graph.Absent(err)
	case remote.Blocked(err):
		err = graph.Blocked(err)
	}
	return mediaType, payload, err
}

// recentManifests has the manifests that were read last. It is safe for concurrent use.
type recentManifests struct {
	mu    sync.Mutex // guards all fields
	all   map[digest.Digest]recentManifest
	order []digest.Digest // the oldest first
	bytes int
}

type recentManifest struct {
	mediaType string
	payload   []byte
}

func (r *recentManifests) get(d digest.Digest) (m recentManifest, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, known = r.all[d]
	return m, known
}

// add adds an unknown manifest, and drops the oldest ones until at most limit bytes are left.
func (r *recentManifests) add(d digest.Digest, m recentManifest, limit int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[digest.Digest]recentManifest{}
	}
	r.all[d] = m
	r.order = append(r.order, d)
	r.bytes += len(m.payload)
	for r.bytes > limit {
		r.bytes -= len(r.all[r.order[0]].payload)
		delete(r.all, r.order[0])
		r.order = r.order[1:]
	}
}
