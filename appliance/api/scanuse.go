package api

import (
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain/human"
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
