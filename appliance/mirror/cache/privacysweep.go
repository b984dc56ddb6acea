package cache

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// needlessFor is how long a record must be needless, because it precedes its manifest. [Cache.storeWithPrivacy] gives
// up much earlier.
const needlessFor = 2 * importMax

// A privacySweep deletes the records about manifests that the collection has removed, and the marks that have no
// effect. It reads a repository only after a change, and while something there waits for its deletion.
type privacySweep struct {
	*Cache
	index      uint64 // of the log; earlier changes of images are in due
	generation uint64 // of the metadata; earlier changes of records are in due
	final      bool   // no node can return to an earlier release

	due      map[meta.RepoName]bool
	needless map[meta.RepoName]map[recordVersion]time.Time // since when
}

type recordVersion struct {
	meta.ResourceKey
	version uint64
}

// sweepLoop runs on the leader until ctx ends.
func (c *Cache) sweepLoop(ctx context.Context) error {
	s := privacySweep{
		Cache: c, due: map[meta.RepoName]bool{}, needless: map[meta.RepoName]map[recordVersion]time.Time{},
	}
	for wait.Tick(ctx, time.Minute) {
		if err := s.run(ctx); err != nil && ctx.Err() == nil {
			c.Log.DebugContext(ctx, "cannot delete the records of private images", "err", err)
		}
	}
	return nil
}

func (s *privacySweep) run(ctx context.Context) error {
	rollback, err := s.Meta.Rollback()
	if err != nil {
		return err
	}
	if !s.final && !rollback.Possible {
		if err := s.deleteOldRules(ctx); err != nil {
			return err
		}
		s.final, s.index = true, 0
	}
	if err := s.findDue(); err != nil {
		return err
	}

	var failures error
	for repo := range s.due {
		waits, err := s.sweep(ctx, repo)
		failures = errors.Join(failures, err)
		if err == nil && !waits {
			delete(s.due, repo)
			delete(s.needless, repo)
		}
	}
	return failures
}

// deleteOldRules deletes the records with which release 1.11 has kept the rules of 1.10.
func (s *privacySweep) deleteOldRules(ctx context.Context) error {
	for _, kind := range []string{"EarlierUse", "OldRuleUse", "OldNamespaces"} {
		all, err := s.Meta.Resources(kind)
		if err != nil {
			return err
		}
		for _, r := range all {
			if err := s.Meta.DeleteResource(ctx, r.Kind, r.Namespace, r.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// findDue adds the repositories whose images or records have changed.
func (s *privacySweep) findDue() error {
	generation := s.Meta.ResourceGeneration()
	images, err := s.Meta.ChangedRepositories(s.index)
	if err != nil {
		return err
	}
	recorded, err := s.privacies.all()
	if err != nil {
		return err
	}

	for repo, found := range recorded {
		if images.All || found.changed > s.generation {
			s.due[repo] = true
		}
	}
	for _, repo := range images.Names {
		_, hasRecord := recorded[repo]
		if now, _ := s.readCheck(repo); now.exists || hasRecord { // after an error, a small record stays
			s.due[repo] = true
		}
	}
	if images.All {
		checks, err := checkedKind.List(s.Meta.DB)
		if err != nil {
			return err
		}
		for _, r := range checks {
			s.due[meta.RepoName(r.Name)] = true
		}
	}

	s.index, s.generation = images.Index, generation
	return nil
}

// sweep deletes the records of a repository that have been needless for long enough. It reports whether more may become
// needless without a change.
func (s *privacySweep) sweep(ctx context.Context, repo meta.RepoName) (waits bool, err error) {
	lists := s.privacies.lists(repo) // first, so that the manifests are at least as new
	held, err := s.storedManifests(repo)
	if err != nil {
		return true, err
	}
	needless, err := s.needlessLists(repo, lists, held)
	if err != nil {
		return true, err
	}
	needless = append(needless, s.needlessStates(repo)...)

	seen := s.needless[repo]
	s.needless[repo] = map[recordVersion]time.Time{}
	for _, r := range needless {
		since := cmp.Or(seen[r], time.Now())
		s.needless[repo][r] = since
		if time.Since(since) < needlessFor {
			continue
		}
		if err := s.Meta.DeleteResource(ctx, r.Kind, r.Namespace, r.Name); err != nil {
			return true, err
		}
	}

	if of, is := s.cached(repo); is && len(held) > 0 {
		err = s.updateVisibility(ctx, of)
	}

	// The collection is no change of images.
	hasDeleted := slices.ContainsFunc(held, func(m meta.StoredManifest) bool { return m.Deleted })
	isEmpty := len(held) == 0 && s.hasFetched(repo)
	return len(needless) > 0 || hasDeleted || isEmpty, err
}

// needlessLists returns the lists of marks that have no effect on a held manifest.
func (s *privacySweep) needlessLists(
	repo meta.RepoName, lists map[string]markList, held []meta.StoredManifest,
) (needless []recordVersion, err error) {
	found, err := s.privacies.get(repo)
	if err != nil {
		return nil, err
	}
	now, err := s.readCheck(repo)
	if err != nil {
		return nil, err
	}

	// Each manifest of such a repository is public without a mark. A lower mark must go first, or it would count again.
	allPublic := s.final && now.holds && !found.withholds()
	for _, list := range lists {
		allPublic = allPublic && list.Mark == markPublic
	}

	present := map[digest.Digest]bool{}
	for _, m := range held {
		present[m.Digest] = true
		for _, d := range m.Children {
			present[d] = true
		}
	}

	for name, list := range lists {
		counts := func(d digest.Digest) bool { return present[d] && s.privacies.markOf(repo, d) == list.Mark }
		if allPublic || !slices.ContainsFunc(list.Digests, counts) {
			key := meta.ResourceKey{Kind: string(marksKind), Namespace: string(repo), Name: name}
			needless = append(needless, recordVersion{ResourceKey: key})
		}
	}
	return needless, nil
}

// needlessStates returns the other records of a repository that has no images of an upstream, not even deleted ones.
func (s *privacySweep) needlessStates(repo meta.RepoName) (needless []recordVersion) {
	if s.hasFetched(repo) {
		return nil
	}

	for _, kind := range []string{string(privacyKind), string(checkedKind)} {
		if r, err := s.Meta.Resource(kind, "", string(repo)); err == nil {
			needless = append(needless, recordVersion{meta.ResourceKey{Kind: kind, Name: r.Name}, r.Version})
		}
	}
	return needless
}
