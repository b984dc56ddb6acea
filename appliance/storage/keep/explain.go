package keep

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// A shownImage is an image about which a reader asks.
type shownImage struct {
	tags      []meta.Tag      // the tag by which the reader has named it, or else all its tags
	manifests []digest.Digest // its own digest, and then those of its parts
}

func (i shownImage) digest() digest.Digest { return i.manifests[0] }

// An explainer reports whether a reason keeps an image. If text is empty, the text of the row applies.
type explainer = func(shownImage) (keeps bool, text string, err error)

// A reader asks about images of one repository.
type reader struct {
	*List
	q     Query
	store *meta.Store
	admin bool
	loose func() (map[digest.Digest]meta.Loose, error) // reads the entire repository, once
}

// Explain returns a function that lists the reasons to keep an image of a repository. The function gets the tag, which
// may be empty, and the digests of the image and of its parts. It is not safe for concurrent use.
//
// The viewer must be allowed to pull from the repository. Only an administrator learns the names of pods and rollouts.
// If a source fails, its reason is listed as unknown (I15).
func (l *List) Explain(
	ctx context.Context, v api.Viewer, repo meta.RepoName, pulls PullClock,
) func(meta.Tag, []digest.Digest) []api.KeepReason {
	q := Query{Job: Pruning | Retention | Removal, Search: Search{Quick: true}, Pulls: pulls, repo: repo}
	if _, cached := l.Mirrors.Effective().Upstreams.Get(repo.Namespace()); cached {
		q.Job |= Eviction
	}
	r := &reader{List: l, q: q, store: l.Mirrors.Meta, admin: v.Admin}
	r.loose = sync.OnceValues(func() (map[digest.Digest]meta.Loose, error) { return r.store.LooseIn(repo) })

	rows := q.reasons()
	explainers := make([]explainer, len(rows))
	for n, row := range rows {
		explainers[n] = r.explainerOf(ctx, row)
	}

	return func(tag meta.Tag, manifests []digest.Digest) (all []api.KeepReason) {
		i := shownImage{[]meta.Tag{tag}, manifests}
		if tag == "" {
			i.tags, _ = r.store.TagsOn(repo, i.digest()) // the digest is valid, and the caller has just read the image
		}
		for n, row := range rows {
			if keeps, text, err := explainers[n](i); keeps || err != nil {
				all = addReason(all, row.describe(q.Job, text, err))
			}
		}
		return all
	}
}

// describe returns the row for a reader. The error is omitted, because it may name what the reader must not see.
func (r reason) describe(jobs Job, text string, err error) api.KeepReason {
	shown := api.KeepReason{Reason: r.name, Message: text, Unknown: err != nil}
	if err != nil {
		shown.Message = "it is not known whether " + r.why.Error()
	} else if text == "" {
		shown.Message = r.why.Error()
	}

	names := [...]string{api.KeptFromPruning, api.KeptFromRetention, api.KeptFromEviction, api.KeptFromRemoval}
	for n, job := range [...]Job{Pruning, Retention, Eviction, Removal} {
		if r.binds&jobs&job != 0 {
			shown.From = append(shown.From, names[n])
		}
	}
	return shown
}

// addReason merges the rows of one reason.
func addReason(all []api.KeepReason, r api.KeepReason) []api.KeepReason {
	if last := len(all) - 1; last >= 0 && all[last].Reason == r.Reason && all[last].Unknown == r.Unknown {
		all[last].From = append(all[last].From, r.From...)
		return all
	}
	return append(all, r)
}

func (r *reader) explainerOf(ctx context.Context, row reason) explainer {
	switch {
	case row.explain != nil:
		return row.explain(r, ctx)
	case row.untagged != nil:
		return r.ofUntagged(row.untagged(r.List, r.q))
	}
	return r.ofImages(row.images(r.List, r.q)(ctx))
}

func (r *reader) ofImages(images meta.InUse, err error) explainer {
	return func(i shownImage) (bool, string, error) {
		return deletion.Names(images, r.q.repo, i.tags, i.manifests...), "", err
	}
}

// ofUntagged reads the repository only for an image that a source would keep if nothing else referred to it.
func (r *reader) ofUntagged(keeps func(meta.Loose) bool, failed error) explainer {
	return func(i shownImage) (bool, string, error) {
		if len(i.tags) > 0 {
			return false, "", nil
		}
		m, _, err := r.store.StatManifest(r.q.repo, i.digest())
		if failed != nil || err != nil {
			return false, "", cmp.Or(failed, err)
		}
		if !keeps(meta.Loose{Repo: r.q.repo, Digest: i.digest(), Actor: m.Actor, Alone: true}) {
			return false, "", nil
		}

		all, err := r.loose()
		loose, found := all[i.digest()]
		return found && keeps(loose), "", err
	}
}

func (r *reader) inCluster(ctx context.Context) explainer {
	used, stale, err := r.Kubernetes.Needed(ctx)
	userOf := sync.OnceValue(func() func(meta.RepoName, []meta.Tag, []digest.Digest) string {
		return r.Kubernetes.UserOf(ctx)
	})

	return func(i shownImage) (bool, string, error) {
		if !deletion.Names(used, r.q.repo, i.tags, i.manifests...) {
			return false, "", cmp.Or(err, stale)
		}
		if !r.admin {
			return true, "", nil
		}
		if user := userOf()(r.q.repo, i.tags, i.manifests); user != "" {
			return true, user + " uses the image", nil
		}
		return true, "", nil
	}
}

func (r *reader) sentToSites(context.Context) explainer {
	sent, err := r.Sent()
	names := slices.Sorted(maps.Keys(sent))
	return func(i shownImage) (bool, string, error) {
		sends := func(rollout string) bool { return deletion.Names(sent[rollout], r.q.repo, i.tags, i.manifests...) }
		at := slices.IndexFunc(names, sends)
		if at >= 0 && r.admin {
			return true, "the rollout " + names[at] + " sends the image to sites", nil
		}
		return at >= 0, "", err
	}
}

func (r *reader) mirrored(context.Context) explainer {
	var selected map[meta.Tag]bool
	var err error
	if len(r.Mirrors.of(r.q.repo)) > 0 {
		var tags []meta.Tag
		if tags, _, err = r.store.Tags(r.q.repo, "", math.MaxInt32); err == nil {
			selected, err = r.Mirrors.Selected(r.q.repo, slices.Values(tags))
		}
	}

	return func(i shownImage) (bool, string, error) {
		return slices.ContainsFunc(i.tags, func(t meta.Tag) bool { return selected[t] }), "", err
	}
}

func (r *reader) pinned(context.Context) explainer {
	return r.withLastPull(r.ofUntagged(r.q.Pulls.Pinned, nil))
}

func (r *reader) stillPulled(context.Context) explainer {
	return r.withLastPull(func(i shownImage) (bool, string, error) {
		return r.q.Pulls.StillPulled(r.q.repo, i.digest()), "", nil
	})
}

// withLastPull adds the age of the last pull by digest to the text.
func (r *reader) withLastPull(e explainer) explainer {
	now := r.store.Now()
	return func(i shownImage) (bool, string, error) {
		if keeps, _, err := e(i); !keeps || err != nil {
			return false, "", err
		}
		pulls, err := r.store.DigestPulls(r.q.repo, i.digest())
		return true, errPulled.Error() + " " + human.Ago(max(0, now.Sub(pulls.Last))), err
	}
}

// fallback reads the histories of a cache once, and only for an untagged image.
func (r *reader) fallback(context.Context) explainer {
	needed := sync.OnceValues(func() (imageSet, error) { return r.Mirrors.fallbacksIn(r.q.repo) })
	return func(i shownImage) (bool, string, error) {
		if len(i.tags) > 0 || r.q.Job&Eviction == 0 {
			return false, "", nil
		}
		images, err := needed()
		return images.Manifest(r.q.repo, i.digest()), "", err
	}
}

func (r *reader) immutable(context.Context) explainer {
	rules, err := r.store.TagRulesOf(r.q.repo)
	protected := func(t meta.Tag) bool {
		return slices.ContainsFunc(rules, func(rule meta.TagRule) bool { return rule.Protects(r.q.repo, t) })
	}
	return func(i shownImage) (bool, string, error) { return slices.ContainsFunc(i.tags, protected), "", err }
}

func (r *reader) part(context.Context) explainer {
	return func(i shownImage) (bool, string, error) {
		if len(i.tags) > 0 { // its tags can be deleted
			return false, "", nil
		}
		index, err := r.store.TaggedParent(r.q.repo, i.digest())
		if meta.Absent(err) {
			return false, "", nil
		}
		if err != nil {
			return false, "", err
		}
		return true, "the image is a part of " + string(r.q.repo) + ":" + string(index.Tags[0]), nil
	}
}

func (*reader) tagged(context.Context) explainer {
	return func(i shownImage) (bool, string, error) { return len(i.tags) > 0, "", nil }
}
