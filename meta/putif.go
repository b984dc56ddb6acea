package meta

import (
	"bytes"
	"context"
	"errors"

	"github.com/opencontainers/go-digest"
)

// putIf is the command behind a [Store.PutManifest] with a condition.
type putIf struct {
	putManifest
	Was       []byte `cbor:"14,keyasint,omitempty"`
	Unlimited bool   `cbor:"15,keyasint,omitempty"`
}

// putIf proposes a push whose tags must have the manifest was.
func (s *Store) putIf(ctx context.Context, push putManifest, was digest.Digest, unlimited bool) (err error) {
	cmd := putIf{putManifest: push, Unlimited: unlimited}
	if was != "" {
		if cmd.Was, err = appendDigest(nil, was); err != nil {
			return err
		}
	}
	err = s.upgradeFinal(ctx, typeOf(cmd))
	if errors.Is(err, ErrLevel) {
		return s.putThenMove(ctx, cmd)
	}
	if err != nil {
		return err
	}
	return s.propose(ctx, cmd, nil)
}

// putThenMove has the effect of cmd with two commands that the previous release knows. The tags are still compared and
// moved in one entry, but a conflict leaves the manifest without a tag.
func (s *Store) putThenMove(ctx context.Context, cmd putIf) error {
	moves := moveTags{stamp: cmd.stamp}
	for _, t := range cmd.Tags {
		moves.Moves = append(moves.Moves, tagMove{Repo: cmd.Repo, Tag: t, Was: cmd.Was, To: cmd.Digest})
	}
	untagged := cmd.putManifest
	untagged.Tags = nil
	if err := s.put(ctx, untagged, cmd.Unlimited); err != nil {
		return err
	}
	move := func() error { return s.propose(ctx, moves, nil) }
	if cmd.Unlimited {
		return move()
	}
	added := func(*txn) (manifestAddition, error) { return manifestAddition{packed: cmd.Digest, tags: cmd.Tags}, nil }
	return s.withinQuotas(RepoName(cmd.Repo), added, move)
}

func (c *commandTx) putIf(cmd *putIf) (any, error) {
	for _, t := range cmd.Tags {
		if err := c.expectTag(RepoName(cmd.Repo), Tag(t), cmd.Was); err != nil {
			return nil, err
		}
	}
	c.revised, c.noQuota = true, cmd.Unlimited
	return c.putManifest(&cmd.putManifest)
}

// expectTag returns [ErrConflict] unless a tag has the manifest was. If was is empty, the tag must not exist.
func (c *commandTx) expectTag(repo RepoName, t Tag, was []byte) error {
	var has []byte
	r, unknown := findRepo(c.tx, repo)
	if v := getTag(c.tx, r, t); unknown == nil && v != nil {
		rec, _, err := unpackManifestHead(getManifest(c.tx, r, unpackTagID(v)))
		if err != nil {
			return err
		}
		has = rec.packed
	}
	if !bytes.Equal(has, was) {
		return ErrConflict
	}
	return nil
}

// MayMoveTags reports whether [Store.MoveTags] works without ending the time for a downgrade.
func (s *Store) MayMoveTags(ctx context.Context) bool {
	return s.upgradeFinal(ctx, typeOf(moveTags{})) == nil
}
