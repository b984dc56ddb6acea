package cache

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Most manifests are public without a mark. They get one when their repository closes, or if they came without a proof.

// markAllServed gives a mark to each public manifest of an open repository, so that it stays public when the repository
// closes. It repeats the existing marks, because the sweep may be deleting them.
func (c *Cache) markAllServed(ctx context.Context, repo meta.RepoName) error {
	if err := c.ensureChecked(ctx, repo); err != nil {
		return err
	}
	served, err := c.servedManifests(repo)
	if err != nil {
		return err
	}

	served = slices.DeleteFunc(served, func(d digest.Digest) bool {
		m := c.privacies.markOf(repo, d)
		return m != unmarked && m != markPublic
	})
	return c.writeMarks(ctx, repo, c.markOfServed(), served)
}

// separateFromServed prepares the mark that withholds an arriving image. The platforms that it shares with a served
// index must not be withheld even for a moment. Its other manifests lose the marks that they had before a deletion.
func (c *Cache) separateFromServed(ctx context.Context, repo meta.RepoName, image []digest.Digest) error {
	if found, err := c.privacies.get(repo); err != nil || found.closed() && !found.hasServedMark() {
		return err
	}
	held, err := c.storedManifests(repo)
	if err != nil {
		return err
	}

	var shared []digest.Digest
	for _, m := range held {
		found, mark, err := c.privacies.lookUp(repo, m.Digest)
		if err != nil {
			return err
		}
		if !m.Deleted && !found.withholdsManifest(mark) {
			shared = append(shared, slices.DeleteFunc(withPlatforms(m), notIn(image))...)
		}
	}

	formerlyServed := slices.DeleteFunc(slices.Clone(image), func(d digest.Digest) bool {
		return !c.privacies.markOf(repo, d).serves() || slices.Contains(shared, d)
	})
	if err := c.removeServedMarks(ctx, repo, formerlyServed); err != nil {
		return err
	}

	hasMark := func(d digest.Digest) bool { return c.privacies.markOf(repo, d) != unmarked }
	return c.writeMarks(ctx, repo, c.markOfServed(), slices.DeleteFunc(shared, hasMark))
}

func notIn(list []digest.Digest) func(digest.Digest) bool {
	return func(d digest.Digest) bool { return !slices.Contains(list, d) }
}

// removeServedMarks replaces each list that serves one of some manifests by a list without them.
func (c *Cache) removeServedMarks(ctx context.Context, repo meta.RepoName, manifests []digest.Digest) error {
	if len(manifests) == 0 {
		return nil
	}
	unlock, err := c.privacyLocks.Lock(ctx, repo)
	if err != nil {
		return err
	}
	defer unlock()

	isRemoved := func(d digest.Digest) bool { return slices.Contains(manifests, d) }
	for name, list := range c.privacies.lists(repo) {
		if !list.Mark.serves() || !slices.ContainsFunc(list.Digests, isRemoved) {
			continue
		}

		if err := c.writeMarks(ctx, repo, list.Mark, slices.DeleteFunc(slices.Clone(list.Digests), isRemoved)); err != nil {
			return err
		}
		if err := marksKind.Delete(ctx, c.Meta, string(repo), name); err != nil {
			return err
		}
	}
	return nil
}

// markOfServed returns the mark for the manifests that a checked repository has served without one.
func (c *Cache) markOfServed() mark {
	isOlder := func(n meta.Node) bool { return !n.Gone() && n.Level < meta.Level }
	if slices.ContainsFunc(c.Meta.Nodes(), isOlder) { // it may have stored them without a proof
		return markUnproven
	}
	return markPublic
}

// servedManifests returns the manifests of an open repository and the platforms of its fetched indexes, except those
// that a mark withholds. It returns none for a closed repository.
func (c *Cache) servedManifests(repo meta.RepoName) (served []digest.Digest, err error) {
	if found, err := c.privacies.get(repo); err != nil || found.closed() {
		return nil, err
	}
	held, err := c.storedManifests(repo)
	if err != nil {
		return nil, err
	}

	for _, m := range held {
		if !c.privacies.markOf(repo, m.Digest).withholds() {
			served = append(served, withPlatforms(m)...)
		}
	}

	// The repository may have closed, and then got a manifest that has no mark.
	if found, err := c.privacies.get(repo); err != nil || found.closed() {
		return nil, err
	}
	return served, nil
}

// ensureChecked marks the manifests that came without a proof: under release 1.11 or older, or before their upstream
// was created. Guests get them until the review, because an upgrade may come in an outage (I20).
func (c *Cache) ensureChecked(ctx context.Context, repo meta.RepoName) error {
	if now, err := c.readCheck(repo); err != nil || now.holds {
		return err
	}
	if !c.hasFetched(repo) {
		return c.writeCheck(ctx, repo)
	}

	served, err := c.servedManifests(repo)
	if err != nil {
		return err
	}
	found, err := c.privacies.get(repo)
	if err != nil {
		return err
	}
	now, err := c.readCheck(repo) // again, because a checked manifest follows the record
	if err != nil || now.holds {
		return err
	}

	m := markPresumed
	if now.exists || found.Visibility == public {
		m = markUnproven
	}
	served = slices.DeleteFunc(served, func(d digest.Digest) bool { return c.privacies.markOf(repo, d) != unmarked })
	if err := c.writeMarks(ctx, repo, m, served); err != nil {
		return err
	}
	return c.writeCheck(ctx, repo)
}

// A checkState describes the record of checkedKind for one repository.
type checkState struct{ exists, holds bool }

func (c *Cache) readCheck(repo meta.RepoName) (checkState, error) {
	stored, err := checkedKind.Get(c.Meta.DB, "", string(repo))
	if errors.Is(err, meta.ErrNotFound) {
		return checkState{}, nil
	}
	if err != nil {
		return checkState{}, err
	}

	upgrade, err := c.Meta.LastUpgradeFrom111()
	return checkState{exists: true, holds: stored.Upgrade == upgrade}, err
}

func (c *Cache) writeCheck(ctx context.Context, repo meta.RepoName) error {
	upgrade, err := c.Meta.LastUpgradeFrom111()
	if err != nil {
		return err
	}
	return checkedKind.Put(ctx, c.Meta, "", string(repo), check{upgrade})
}

// forgetCheck must precede an import into the repository of a deleted upstream, because the upstream may return.
func (c *Cache) forgetCheck(ctx context.Context, repo meta.RepoName) error {
	if now, err := c.readCheck(repo); err != nil || !now.exists {
		return err
	}
	return checkedKind.Delete(ctx, c.Meta, "", string(repo))
}
