package meta

import (
	"strings"
	"time"
)

// The names under which the registry records the transfers that no user has asked for.
const (
	ActorImport  = "import"         // a cache, a mirror, or the pull of an image that a stream names
	ActorRollout = "system:rollout" // a site that follows its centre
	ActorStream  = "image stream"   // a change that follows an image stream
)

// A Way says how an image has come into the registry. The values are stored.
type Way string

// The ways.
const (
	WayPush        Way = ""                       // a push, a command or a form
	WayImport      Way = "import"                 // from another registry
	WayLoad        Way = "load"                   // from an archive
	WayBundle      Way = "bundle"                 // from a bundle, which has a date
	WayRolloutDisk Way = "disk of a rollout"      // from a disk that a centre has written
	WayStreamsLoad Way = "load for image streams" // from the volume of OpenShift's registry
	WayMerge       Way = "merge"                  // out of a retired repository
)

const (
	waySeparator = ": "
	bundlePrefix = "bundle of "
)

// A Provenance says who has brought an image or set a tag, and how. Records cannot get fields, so they store it as the
// text of their actor:
//
//	ann                                    By ann
//	import                                 By import, WayImport
//	ann: import                            By ann, WayImport
//	ann: bundle of 2027-01-05T04:00:00Z    By ann, WayBundle, Made
type Provenance struct {
	By   string
	Way  Way
	Made time.Time // when the bundle was created; only for WayBundle
}

// ProvenanceOf parses a recorded actor. No other code may look into that text.
func ProvenanceOf(actor string) Provenance {
	if actor == ActorImport {
		return Provenance{By: actor, Way: WayImport}
	}

	by, suffix, found := strings.CutLast(actor, waySeparator)
	p := ParseWay(suffix)
	if !found || p.Way == WayPush {
		return Provenance{By: actor}
	}
	p.By = by
	return p
}

// ParseWay is the inverse of [Provenance.WayText]. It takes any other text for [WayPush].
func ParseWay(text string) Provenance {
	if date, isBundle := strings.CutPrefix(text, bundlePrefix); isBundle {
		if made, err := time.Parse(time.RFC3339, date); err == nil {
			return Provenance{Way: WayBundle, Made: made}
		}
	}

	switch way := Way(text); way {
	case WayImport, WayLoad, WayRolloutDisk, WayStreamsLoad, WayMerge:
		return Provenance{Way: way}
	default:
		return Provenance{}
	}
}

// WayText returns the way with the date of its bundle.
func (p Provenance) WayText() string {
	if p.Way == WayBundle {
		return bundlePrefix + p.Made.Format(time.RFC3339)
	}
	return string(p.Way)
}

// String returns the actor to record.
func (p Provenance) String() string {
	if p.Way == WayPush || p.Automatic() {
		return p.By
	}
	return p.By + waySeparator + p.WayText()
}

// Imported reports whether a cache, a mirror or an import has fetched the image.
func (p Provenance) Imported() bool { return p.Way == WayImport }

// Automatic reports whether the image was imported without the request of a user or of a stream's spec.
func (p Provenance) Automatic() bool { return p.Imported() && p.By == ActorImport }

// Loaded reports whether a user has loaded the image from a bundle or an archive, and not from the disk of a rollout.
func (p Provenance) Loaded() bool { return p.Way == WayLoad || p.Way == WayBundle }

// Privileged reports whether only administrators can claim the way. Quotas do not apply to such a way.
func (p Provenance) Privileged() bool { return p.Way == WayRolloutDisk || p.Way == WayStreamsLoad }

// ByRollout reports whether a rollout has made the change, over a line or with a disk.
func (p Provenance) ByRollout() bool { return p.By == ActorRollout || p.Way == WayRolloutDisk }

// Arrived reports whether the image was copied from elsewhere, and not pushed. The time of such a change says nothing
// about the age of the image.
func (p Provenance) Arrived() bool {
	return p.Way != WayPush || p.By == ActorRollout || p.By == ActorStream
}
