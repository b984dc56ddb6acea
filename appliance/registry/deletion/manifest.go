package deletion

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// ErrUseUnknown is returned if parts stay because it is not known which images the Kubernetes cluster uses.
var ErrUseUnknown = errors.New("it is not known which images are in use")

// Manifest deletes one manifest with its tags. It returns an error that wraps [ErrPart] if an index lists the
// manifest, and otherwise the errors of [meta.Store.DeleteManifest]. This node must have everything that the cluster
// has acknowledged.
func Manifest(ctx context.Context, store *meta.Store, repo meta.RepoName, d digest.Digest, actor string) error {
	relatives, err := store.Relatives(repo, d)
	if err != nil {
		return err
	}
	p := NewPlan(repo, relatives, nil, nil) // protected tags are checked when the command is applied
	p.Decide(Choice{Manifest: func(m digest.Digest) (chosen, exactly bool) { return m == d, m == d }})
	if len(p.Refused) > 0 {
		return fmt.Errorf("the manifest cannot be deleted: %w", p.Refused[0].Err)
	}

	if state, conditional := conditionIn(ctx); conditional {
		return deleteUnchanged(ctx, store, state, actor)
	}
	return store.DeleteManifest(ctx, repo, d, actor)
}

// Parts deletes what belongs to the deleted manifest d, unless something else needs it. Parts looks only after d is
// deleted, so of two images that are deleted at the same time, the later one takes along what they share.
//
// inUse is called only if d has relatives. If it fails, Parts deletes nothing and returns [ErrUseUnknown] (I11).
func (r *Run) Parts(
	ctx context.Context, repo meta.RepoName, d digest.Digest, inUse func(context.Context) (meta.InUse, error),
) error {
	relatives, err := r.Meta.Relatives(repo, d)
	if meta.Absent(err) || len(relatives) == 1 {
		return nil
	}
	if err != nil {
		return err
	}
	rules, err := r.Meta.TagRules()
	if err != nil {
		return err
	}
	used, err := inUse(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUseUnknown, err)
	}
	p := NewPlan(repo, relatives, rules, used)
	p.Decide(Choice{})
	return r.Do(ctx, p)
}

// WentAlong reports whether manifest d was deleted as a part of another image, and can still be restored.
func WentAlong(store *meta.Store, repo meta.RepoName, d digest.Digest) bool {
	m, err := store.DeletedManifest(repo, d)
	return err == nil && (m.Loose || slices.ContainsFunc(m.Tags, func(t meta.Tag) bool { return t.About(d) != "" }))
}
