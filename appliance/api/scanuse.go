package api

import (
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// RecentPull is how long a pulled image counts as in use.
const RecentPull = 7 * 24 * time.Hour

// A UseLevel says how likely it is that an image runs somewhere. A greater one is more likely.
type UseLevel int

// These are the levels of use.
const (
	UseNone    UseLevel = iota
	UseUnknown          // the Kubernetes cluster cannot be read
	UsePulled           // within [RecentPull]
	UseNamed            // by the Kubernetes cluster, or by a rollout
)

// Level returns the level of use.
func (u ScanUse) Level(now time.Time) UseLevel {
	switch {
	case u.Cluster == "yes" || len(u.Rollouts) > 0:
		return UseNamed
	case u.LastPulled.After(now.Add(-RecentPull)):
		return UsePulled
	case u.Cluster == "unknown":
		return UseUnknown
	}
	return UseNone
}

// MayBeInUse reports whether an image is in use, or whether that is unknown.
func (u ScanUse) MayBeInUse(now time.Time) bool { return u.Level(now) > UseNone }

// Text returns a text such as "cluster, pulled 2 h ago", or "" if no use is known.
func (u ScanUse) Text(now time.Time) string {
	var parts []string
	switch u.Cluster {
	case "yes":
		parts = append(parts, "cluster")
	case "unknown":
		parts = append(parts, "cluster unknown")
	}
	for _, name := range u.Rollouts {
		parts = append(parts, "rollout "+name)
	}
	if !u.LastPulled.IsZero() {
		parts = append(parts, "pulled "+human.Ago(now.Sub(u.LastPulled)))
	}
	return strings.Join(parts, ", ")
}

// ImageUsers has the images that the Kubernetes cluster and the rollouts use at one moment.
type ImageUsers struct {
	Cluster  meta.InUse // nil without a Kubernetes cluster
	Unsure   bool       // the cluster may use more images
	Rollouts map[string]meta.InUse
}

// UseOf returns the use of an image or of one of its platforms, without the last pull.
func (u ImageUsers) UseOf(repo meta.RepoName, d digest.Digest, platforms []digest.Digest, tags []meta.Tag) ScanUse {
	byDigest := func(set meta.InUse) bool {
		has := func(d digest.Digest) bool { return set.Manifest(repo, d) }
		return has(d) || slices.ContainsFunc(platforms, has)
	}
	byAnyName := func(set meta.InUse) bool {
		return byDigest(set) || slices.ContainsFunc(tags, func(t meta.Tag) bool { return set.Tag(repo, t) })
	}
	var use ScanUse
	switch {
	case u.Cluster != nil && byAnyName(u.Cluster):
		use.Cluster = "yes"
	case u.Unsure:
		use.Cluster = "unknown"
	case u.Cluster != nil:
		use.Cluster = "no"
	}
	for name, images := range u.Rollouts {
		if byDigest(images) {
			use.Rollouts = append(use.Rollouts, name)
		}
	}
	slices.Sort(use.Rollouts)
	return use
}
