package keep

import (
	"context"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/meta"
)

// CachedFor is how long the pruner keeps a pinned image, or a passed image of a cache, after its last use.
const CachedFor = 90 * 24 * time.Hour

// passes is the source of the passed images of gated caches that were stored or pulled within [CachedFor]. A cache can
// fetch such an image again, but the image may then fail with a newer database (ADR 212).
func (l *List) passes(q Query) Guard {
	checker, since := admission.New(l.Mirrors.Meta.DB), q.Pulls.Since(CachedFor)
	return func(context.Context) (meta.InUse, error) {
		gate, err := l.Mirrors.Meta.Gate()
		if err != nil || len(gate) == 0 {
			return nil, err
		}
		return recentPasses{l.Mirrors, gate, checker, since}, nil
	}
}

type recentPasses struct {
	Mirrors
	gate    meta.Gate
	checker *admission.Checker
	since   time.Time
}

// Manifest implements [meta.InUse]. An unreadable image may be in use (I15).
func (p recentPasses) Manifest(repo meta.RepoName, d digest.Digest) bool {
	name, _, _ := strings.Cut(string(repo), "/")
	if _, cached := p.Effective().Upstreams.Get(name); !cached || !p.gate.Covers(repo) {
		return false
	}
	m, _, err := p.Meta.StatManifest(repo, d)
	if err != nil {
		return !meta.Absent(err)
	}
	pulls, err := p.Meta.ImagePulls(repo, "", d)
	if err == nil && m.Pushed.Before(p.since) && pulls.Last.Before(p.since) {
		return false
	}
	passed, err := p.checker.AdmitsAPlatform(repo, d)
	return passed || err != nil
}

// Tag implements [meta.InUse].
func (recentPasses) Tag(meta.RepoName, meta.Tag) bool { return false }
