// Package tagmove decides whether a transfer may move a tag (ADR 263). Caches, mirrors, imports, loads, sites and image
// streams all ask [Decide]. The gate, the image policy and immutable tags can still refuse a move.
package tagmove

import (
	"errors"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// ErrKept is returned by a transfer whose tag keeps the image that a user has given it.
var ErrKept = errors.New("the tag was set here, and is kept")

// A Transfer is a kind of operation that sets tags.
type Transfer int

// The transfers.
const (
	// Named is the import of one tag that a user has named.
	Named Transfer = iota
	// Repeated runs by itself, or names many tags: a cache, a mirror, the import of a list, or a scheduled import.
	Repeated
	// Load is the load of a bundle or an archive.
	Load
	// Rollout is a site that follows its centre.
	Rollout
	// Stream follows an image stream of the cluster.
	Stream
)

// A Decision is the result of [Decide].
type Decision int

// The decisions.
const (
	Move Decision = iota
	Keep
	// AskOrigin means that the tag moves if the origin has its present image, because that is then a mere copy.
	AskOrigin
)

// A Request describes a transfer that would give a tag the image Next.
type Request struct {
	Transfer Transfer
	Next     digest.Digest
	// History has the changes of the tag, newest first. It is empty for a new tag. Only Repeated and Load look beyond
	// the first change.
	History []meta.TagEvent

	// Fetched is set for Repeated if the present image of the tag was once imported.
	Fetched bool
	// Made is the date of a bundle for Load. Most archives have none.
	Made time.Time
	// OldPin is set for Load if the image was named by its digest, and the source's tag is not known to have it.
	OldPin bool
}

// Last returns a history of which only the last change is known.
func Last(d digest.Digest, actor string) []meta.TagEvent {
	return []meta.TagEvent{{Digest: d, Actor: actor}}
}

// Decide returns what becomes of a tag. A tag is local if a user has set or loaded it last. The first row that matches
// decides:
//
//	    transfer   the tag                                           result
//	 1  any        is new, or has Next                               Move
//	 2  Named      any                                               Move
//	 3  Rollout    was last set by a rollout                         Move, otherwise Keep
//	 4  Stream     was last set by the stream, or by a pull of it    Move, otherwise Keep
//	 5  Load       would go to an old pin                            Keep
//	 6  Load       has changed since this bundle, or a newer one     Keep
//	 7  Load       has had Next, and a user has set it since         Keep
//	 8  Load       any other                                         Move
//	 9  Repeated   is not local                                      Move
//	10  Repeated   has had Next, and a user has set it since         Keep, until the origin moves on
//	11  Repeated   has a fetched image                               Move, because a copy must get updates
//	12  Repeated   any other                                         AskOrigin
func Decide(q Request) Decision {
	if len(q.History) == 0 || q.History[0].Digest == q.Next { // row 1
		return Move
	}

	last := meta.ProvenanceOf(q.History[0].Actor)
	hadNext := slices.ContainsFunc(q.History, func(e meta.TagEvent) bool { return e.Digest == q.Next })
	replacedByUser := hadNext && !last.Arrived()

	switch q.Transfer {
	case Named: // row 2
		return Move
	case Rollout: // row 3
		return moveIf(last.ByRollout())
	case Stream: // row 4
		return moveIf(FollowsStream(q.History[0].Actor))
	case Load: // rows 5 to 8
		return moveIf(!q.OldPin && !changedSinceBundle(q.History, q.Made) && !replacedByUser)
	case Repeated:
	}

	switch {
	case !IsLocal(q.History): // row 9
		return Move
	case replacedByUser: // row 10
		return Keep
	case q.Fetched: // row 11
		return Move
	}
	return AskOrigin // row 12
}

func moveIf(moves bool) Decision {
	if moves {
		return Move
	}
	return Keep
}

// IsLocal reports whether a user has set or loaded a tag last.
func IsLocal(history []meta.TagEvent) bool {
	if len(history) == 0 {
		return false
	}
	last := meta.ProvenanceOf(history[0].Actor)
	return last.Loaded() || !last.Arrived()
}

// FollowsStream reports whether a recorded actor has only copied what an image stream names.
func FollowsStream(actor string) bool {
	p := meta.ProvenanceOf(actor)
	return p.Automatic() || p == meta.Provenance{By: meta.ActorStream}
}

// changedSinceBundle reports whether a tag has had a newer bundle than the one that was made at the given time, or any
// change after that bundle. It compares only the dates of bundles, because the registry has another clock.
func changedSinceBundle(history []meta.TagEvent, made time.Time) bool {
	if made.IsZero() {
		return false
	}

	for laterChanges, e := range history {
		if loaded := meta.ProvenanceOf(e.Actor); loaded.Way == meta.WayBundle {
			same := loaded.Made.Equal(made.Truncate(time.Second)) // the history has whole seconds
			return loaded.Made.After(made) || same && laterChanges > 0
		}
	}
	return false
}
