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
	q.OldPin = m.isOldPin(name.tag)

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

// isOldPin reports whether m was named by its digest, and the source is not known to have had it under the tag.
func (m Manifest) isOldPin(tag string) bool {
	return m.Pinned && !isAttached(tag) && !slices.Contains(m.Current, tag)
}

// KeptTags lists the tags that a load does not move, because they may have a newer image than the bundle.
type KeptTags struct {
	Kept []string `json:"kept,omitempty"`
	// OldPins has those of them for which the bundle has only a pinned image that may be old.
	OldPins []string `json:"oldPins,omitempty"`
}

// addKept records that a tag does not move to m.
func (k *KeptTags) addKept(name tagName, m Manifest) {
	k.Kept = append(k.Kept, name.repository+":"+name.tag)
	if m.isOldPin(name.tag) {
		k.OldPins = append(k.OldPins, name.repository+":"+name.tag)
	}
}
