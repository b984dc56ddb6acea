package auth

import (
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
)

// HeaderWhy is the header in which a loader gives the reason for a push. The registry records the reason after the name
// of the actor.
const HeaderWhy = "Skerry-Why"

// WhyLoad is the reason for an image that was loaded from another source than a bundle.
const WhyLoad = "load"

// WhyRollout is the reason for an image that a site has loaded from a disk of its centre.
const WhyRollout = "disk of a rollout"

// WhyStreams is the reason for an image that was loaded from the volume of OpenShift's registry.
const WhyStreams = "load for image streams"

const whyBundle = "bundle of "

// WhyBundle returns the reason for an image of a bundle that was made at the given time.
func WhyBundle(made time.Time) string { return whyBundle + made.Format(time.RFC3339) }

// BundleOf returns when the bundle was made that a reason, or a recorded actor, names. It returns false if there is
// none.
func BundleOf(actor string) (made time.Time, ok bool) {
	_, text, ok := strings.Cut(actor, whyBundle)
	if !ok { // as for every pull; a failed parse would allocate
		return made, false
	}
	made, err := time.Parse(time.RFC3339, text)
	return made, err == nil
}

// Why returns the reason that a loader has given for a push. It returns "" for any other text, so that a client cannot
// write what it likes into the history.
func Why(r *http.Request) string {
	why := r.Header.Get(HeaderWhy)
	if _, ok := BundleOf(why); why == WhyLoad || Privileged(why) || ok && Loaded(why) {
		return why
	}
	return ""
}

// Loaded reports whether the reason for a push is that of a loader.
func Loaded(why string) bool {
	return why == WhyLoad || Privileged(why) || strings.HasPrefix(why, whyBundle)
}

// Privileged reports whether only administrators can give a reason. Such a reason exempts a push from quotas.
// [WhyRollout] also lets a centre move the tag and remove the image.
func Privileged(why string) bool { return why == WhyRollout || why == WhyStreams }

// FromLoad reports whether a recorded actor has loaded a bundle or an archive, and not the disk of a rollout.
func FromLoad(actor string) bool {
	_, isBundle := BundleOf(actor)
	return isBundle || strings.HasSuffix(actor, ": "+WhyLoad)
}

// FromStreamsLoad reports whether a recorded actor has the reason [WhyStreams], which only administrators can give.
func FromStreamsLoad(actor string) bool { return strings.HasSuffix(actor, ": "+WhyStreams) }

// FromRolloutDisk reports whether a recorded actor has the reason [WhyRollout], which only administrators can give.
func FromRolloutDisk(actor string) bool { return strings.HasSuffix(actor, ": "+WhyRollout) }

// ActorRollout is the actor of the changes that a site makes for its centre.
const ActorRollout = "system:rollout"

// ByRollout reports whether a rollout is the actor of a change. A reason may follow the name of the actor. The
// images of a disk have the name of the person who has read it, with a reason.
func ByRollout(actor string) bool {
	return actor == ActorRollout || strings.HasPrefix(actor, ActorRollout+": ") || FromRolloutDisk(actor)
}

// Imported reports whether a recorded actor is a cache, a mirror or an import.
func Imported(actor string) bool {
	return actor == ActorImport || strings.HasSuffix(actor, ": "+ActorImport)
}

// Arrived reports whether a recorded actor has copied a tag from elsewhere: an import, a mirror, a cache, a load, a
// rollout or an image stream. The time of such a change says nothing about the age of the image.
func Arrived(actor string) bool {
	if at := strings.LastIndex(actor, ": "); at >= 0 {
		why := actor[at+len(": "):]
		return why == ActorImport || why == meta.WhyMerge || Loaded(why)
	}
	return actor == ActorImport || actor == ActorRollout || actor == meta.ActorStream
}
