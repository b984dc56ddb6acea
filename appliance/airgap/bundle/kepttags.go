package bundle

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta/tagmove"
)

// keepsTag reports whether a tag keeps its image was, although the source has the image m for it.
func (j *loadJob) keepsTag(ctx context.Context, name tagName, was digest.Digest, m Manifest) (_ bool, err error) {
	q := tagmove.Request{Transfer: tagmove.Load, Next: m.Digest, Made: j.from.Made()}
	q.OldPin = m.Pinned && !isAttached(name.tag) && !slices.Contains(m.Current, name.tag)

	if j.To.History != nil {
		if q.History, err = j.To.History(ctx, name.repository, name.tag); err != nil {
			return false, err
		}
	}
	if len(q.History) == 0 { // another product has no history
		q.History = tagmove.Last(was, "")
	}
	return tagmove.Decide(q) == tagmove.Keep, nil
}
