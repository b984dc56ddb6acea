package meta

import (
	"bytes"
	"context"
	"fmt"

	"github.com/opencontainers/go-digest"
)

// A TagMove creates, moves or deletes one tag.
type TagMove struct {
	Repo RepoName
	Tag  Tag
	Was  digest.Digest // the manifest that the tag must have now; "" if the tag must not exist
	To   digest.Digest // the new manifest, which Repo must have; "" deletes the tag
}

// moveTags is the command behind [Store.MoveTags].
type moveTags struct {
	stamp
	Moves []tagMove `cbor:"4,keyasint,omitempty"`
}

type tagMove struct {
	Repo string `cbor:"1,keyasint"`
	Tag  string `cbor:"2,keyasint"`
	Was  []byte `cbor:"3,keyasint,omitempty"`
	To   []byte `cbor:"4,keyasint,omitempty"`
}

// movesMax limits the tags of one command.
const movesMax = 20_000

// MoveTags changes all tags in one entry, or none. It adds a message to the outbox for each tag, and for the manifests
// of an index, because imports add none.
//
// It returns [ErrConflict] if a tag does not have the expected manifest, and [ErrNotFound] if a new manifest is
// missing. It returns [*ImmutableError] if a rule protects a tag, and [ErrName] for an invalid or repeated name.
func (s *Store) MoveTags(ctx context.Context, moves []TagMove, actor string) (err error) {
	c := moveTags{stamp: s.deletionStamp(ctx, actor), Moves: make([]tagMove, len(moves))}
	for n, m := range moves {
		c.Moves[n] = tagMove{Repo: string(m.Repo), Tag: string(m.Tag)}
		if m.Was != "" && err == nil {
			c.Moves[n].Was, err = appendDigest(nil, m.Was)
		}
		if m.To != "" && err == nil {
			c.Moves[n].To, err = appendDigest(nil, m.To)
		}
	}
	if err == nil {
		err = s.propose(ctx, c, nil)
	}
	if err != nil {
		return fmt.Errorf("move tags: %w", err)
	}
	return nil
}

func (c *commandTx) moveTags(cmd *moveTags) (any, error) {
	if len(cmd.Moves) > movesMax {
		return nil, ErrName
	}
	seen := make(map[[2]string]bool, len(cmd.Moves))
	for _, m := range cmd.Moves { // all checks must come before the first write
		if !validRepoName(m.Repo) || !validTag(m.Tag) || seen[[2]string{m.Repo, m.Tag}] {
			return nil, ErrName
		}
		seen[[2]string{m.Repo, m.Tag}] = true
		if err := c.checkMove(m); err != nil {
			return nil, err
		}
	}
	for _, m := range cmd.Moves {
		if bytes.Equal(m.Was, m.To) {
			continue
		}
		if err := c.makeMove(m, cmd.stamp); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// checkMove returns why a move must be refused.
func (c *commandTx) checkMove(m tagMove) error {
	if len(m.Was) > 0 && !validPacked(m.Was) || len(m.To) > 0 && !validPacked(m.To) {
		return ErrName
	}
	if err := c.expectTag(RepoName(m.Repo), Tag(m.Tag), m.Was); err != nil {
		return err
	}
	r, unknown := findRepo(c.tx, RepoName(m.Repo))
	if len(m.To) > 0 {
		if _, _, found := findManifest(c.tx, r, m.To); unknown != nil || !found {
			return ErrNotFound
		}
	}
	if len(m.Was) == 0 || bytes.Equal(m.Was, m.To) {
		return nil
	}
	return c.mutable(RepoName(m.Repo), Tag(m.Tag), "")
}

// makeMove carries out a move that checkMove has accepted, and that changes the tag.
func (c *commandTx) makeMove(m tagMove, s stamp) error {
	r, err := findRepo(c.tx, RepoName(m.Repo))
	if err != nil {
		return err
	}
	if len(m.To) == 0 {
		return c.dropTag(r, Tag(m.Tag), unpackTagID(getTag(c.tx, r, Tag(m.Tag))), m.Was, s)
	}
	i, v, _ := findManifest(c.tx, r, m.To)
	rec, err := unpackManifest(bytes.Clone(v)) // the memory of the record is invalid after a write
	if err != nil {
		return err
	}
	for _, child := range rec.children {
		if _, _, here := findManifest(c.tx, r, child); !here {
			continue
		}
		if err := c.addToOutbox(r, "", 0, eventRecord{changePush, child, c.now, s.Actor}); err != nil {
			return err
		}
	}
	return c.setTag(r, Tag(m.Tag), i, m.To, changePush, s.Actor)
}
