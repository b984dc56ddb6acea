package imagestream

import (
	"context"
	"slices"

	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// Unlisted finds the tags that their streams lack, although no change is on its way there. Most of them were deleted in
// the cluster during a gap in the watch. Set Streams, call Note for every stream, and then call Find.
type Unlisted struct {
	Streams  Streams
	complete map[meta.RepoName]bool // streams that have all tags
}

// Note records whether a stream lacks tags, so that Find need not read the others.
func (u *Unlisted) Note(l Listed) error {
	tags, err := u.settledTags(l.Repo, summaryOf(l.live))
	if u.complete == nil {
		u.complete = map[meta.RepoName]bool{}
	}
	u.complete[l.Repo] = err == nil && len(tags) == 0
	return err
}

// Find calls f for each such tag, in the order of names. After an error, there may be more.
func (u *Unlisted) Find(ctx context.Context, f func(meta.RepoName, meta.Tag)) error {
	repos, err := u.Streams.Meta.RepositoriesUnder("")
	for _, r := range repos {
		if u.complete[r.Name] || !CanBe(r.Name) {
			continue
		}
		tags, err := u.tagsOf(ctx, r.Name)
		if err != nil {
			return err
		}
		for _, t := range tags {
			f(r.Name, t)
		}
	}
	return err
}

// tagsOf returns the unlisted tags of a repository. A locked one has none, nor has a mirror without a project.
func (u *Unlisted) tagsOf(ctx context.Context, repo meta.RepoName) ([]meta.Tag, error) {
	if owned, err := u.Streams.Owners.Recorded(repo.Namespace()); !owned || owner.IsLocked(u.Streams.Owners.Lock(repo)) {
		return nil, err
	}
	// The order matters: a push leaves the outbox only after the stream has it.
	tags, err := u.settledTags(repo, stream{})
	if err != nil || len(tags) == 0 {
		return nil, err
	}
	live, err := readOrEmpty(ctx, u.Streams.Cluster, repo)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(tags, summaryOf(live).has), nil
}

// settledTags returns the tags of a repository that have no message in the outbox, except for those of a stream.
func (u *Unlisted) settledTags(repo meta.RepoName, except stream) (all []meta.Tag, err error) {
	for last, more := "", true; more; {
		var page []meta.Tag
		if page, more, err = u.Streams.Meta.Tags(repo, last, pageMax); err != nil && !meta.Absent(err) {
			return nil, err
		}
		for _, t := range page {
			last = string(t)
			if except.has(t) {
				continue
			}
			waiting, err := u.Streams.Meta.MessagesOf(repo, t)
			if err != nil {
				return nil, err
			}
			if len(waiting) == 0 {
				all = append(all, t)
			}
		}
	}
	return all, nil
}
