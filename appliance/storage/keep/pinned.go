package keep

import (
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// pullLasts is how long after the move of a tag a pull by digest may still belong to a pull of that tag.
const pullLasts = 10 * time.Minute

// IsCache reports whether a repository belongs to an upstream. No other repository has pinned images.
func (m Mirrors) IsCache(repo meta.RepoName) bool {
	name, _, _ := strings.Cut(string(repo), "/")
	_, cached := m.Effective().Upstreams.Get(name)
	return cached
}

// Pinned reports whether a machine has pulled a cache's copy of an image by its digest after since (ADR 247). While the
// upstream is offline, earlier pulls count too. containerd also pulls tags by digest, so a pull counts only after the
// tags have left the image.
func (m Mirrors) Pinned(image meta.Loose, since time.Time) bool {
	name, _, _ := strings.Cut(string(image.Repo), "/")
	upstream, cached := m.Effective().Upstreams.Get(name)
	fromUpstream := image.Actor == auth.ActorImport || strings.HasSuffix(image.Actor, ": "+auth.ActorImport)
	if !cached || !fromUpstream || image.Attached {
		return false
	}

	pulls, err := m.Meta.DigestPulls(image.Repo, image.Digest)
	if err != nil {
		return !meta.Absent(err) // an unreadable record may have a pull (I15)
	}
	if !pulls.Last.After(image.Replaced.Add(pullLasts)) {
		return false
	}
	return upstream.Offline || pulls.Last.After(since)
}
