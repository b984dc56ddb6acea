package deletion

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// These are the results for an image that a [Run] has spared.
var (
	ErrChanged = errors.New("it was pushed, tagged or listed by an index while images were deleted")
	ErrPulled  = errors.New("it was pulled by digest while images were deleted")
)

// Spared reports whether the run has kept the item, because a client has used it since the plan.
func (r Result) Spared() bool {
	return errors.Is(r.Err, ErrChanged) || errors.Is(r.Err, ErrPulled) || errors.Is(r.Err, ErrPart)
}

// recheck returns why a manifest that was to go must stay, or nil.
func (r *Run) recheck(p *Plan, i *Item, now meta.ManifestState) error {
	isNew := func(index digest.Digest) bool { return p.by[index] == nil }
	if !now.Put.Equal(i.Put) || slices.ContainsFunc(now.Indexes, isNew) {
		return ErrChanged
	}
	return r.checkWatch(p, i)
}

// checkWatch returns why a manifest must stay for r.Watch, or nil. The plan can be later than the start of the job.
func (r *Run) checkWatch(p *Plan, i *Item) error {
	switch {
	case r.Watch == nil:
		return nil
	case i.Put.After(r.Watch.lastChange):
		return ErrChanged
	case r.pulled(p, i):
		return ErrPulled
	}
	return nil
}

// pulled reports whether a manifest, or a part that goes with it, was pulled by its digest during the job.
func (r *Run) pulled(p *Plan, image *Item) bool {
	seen := map[*Item]bool{}
	for rest := []*Item{image}; len(rest) > 0; rest = rest[1:] {
		if r.Watch.Pulled(p.Repo, rest[0].Digest) {
			return true
		}
		for _, d := range rest[0].Children {
			if part := p.by[d]; part != nil && (part.Gone || part.pulled) && !seen[part] {
				seen[part] = true
				rest = append(rest, part)
			}
		}
	}
	return false
}

// settle restores the images that were pulled during their deletion, and reports the results that have waited for that.
func (r *Run) settle(ctx context.Context, p *Plan) error {
	if len(r.unsettled) == 0 {
		return nil
	}
	deleted := make([]digest.Digest, len(r.unsettled))
	for n, result := range r.unsettled {
		deleted[n] = result.Digest
	}

	restored, err := r.Watch.undo(ctx, p.Repo, deleted, func(d digest.Digest) bool { return r.pulled(p, p.by[d]) })
	for _, result := range r.unsettled {
		if slices.Contains(restored, result.Digest) {
			result.Gone, result.Removed, result.Err = false, nil, ErrPulled
		}
		r.Done(result)
	}
	r.unsettled = nil
	return err
}

// conditionKey is the key of the [meta.ManifestState] that a deletion expects. It is a value of the context, because
// [Run.Via] reaches [Manifest] and [Tag] through an HTTP handler.
type conditionKey struct{}

// conditionIn returns the condition of ctx, if it has one.
func conditionIn(ctx context.Context) (state meta.ManifestState, has bool) {
	state, has = ctx.Value(conditionKey{}).(meta.ManifestState)
	return state, has
}

// deleteUnchanged returns [ErrChanged] if the state is out of date.
func deleteUnchanged(ctx context.Context, store *meta.Store, state meta.ManifestState, actor string) error {
	err := store.DeleteUnchanged(ctx, state, actor)
	if errors.Is(err, meta.ErrConflict) {
		return ErrChanged
	}
	return err
}
