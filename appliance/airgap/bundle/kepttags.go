package bundle

import (
	"context"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// keepsTag reports whether an existing tag keeps its image, although the source has the image d for it.
func (j *loadJob) keepsTag(ctx context.Context, repository, tag string, d digest.Digest) (bool, error) {
	if j.To.History == nil {
		return false, nil
	}

	history, err := j.To.History(ctx, repository, tag)
	if err != nil {
		return false, err
	}
	return changedSinceBundle(history, j.from.Made()) || replacedByUser(history, d), nil
}

// changedSinceBundle reports whether a tag has had a newer bundle than the one that was made at the given time, or any
// change after that bundle. It compares only the dates of bundles, because the registry has another clock.
func changedSinceBundle(history []meta.TagEvent, made time.Time) bool {
	if made.IsZero() {
		return false
	}

	for laterChanges, e := range history {
		if loaded, is := auth.BundleOf(e.Actor); is {
			same := loaded.Equal(made.Truncate(time.Second)) // the history has whole seconds
			return loaded.After(made) || same && laterChanges > 0
		}
	}
	return false
}

// replacedByUser reports whether a load or an import has given a tag the image d before, and a user has set the tag
// since. That needs no date, which most archives lack.
func replacedByUser(history []meta.TagEvent, d digest.Digest) bool {
	if len(history) == 0 || auth.Arrived(history[0].Actor) {
		return false
	}
	return slices.ContainsFunc(history, func(e meta.TagEvent) bool { return e.Digest == d && auth.Arrived(e.Actor) })
}
