package meta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
)

// A ManifestState is a manifest, or one of its tags, at one moment. It is the condition of [Store.DeleteUnchanged].
type ManifestState struct {
	Repo   RepoName
	Digest digest.Digest
	Tag    Tag // "" if the manifest is to be deleted with all its tags

	Put       time.Time       // the last push of the manifest
	TagPushed time.Time       // the last push of Tag
	Tags      []Tag           // of the manifest; nil with a Tag
	Indexes   []digest.Digest // that list the manifest; nil with a Tag

	version []byte
}

// ManifestState reads manifest d. If tag is not empty, it reads that tag instead of all tags and indexes. It returns
// [ErrNotFound] if there is no such manifest, or if the manifest lacks the tag. It returns [ErrRepositoryUnknown] if
// there is no such repository.
func (db *DB) ManifestState(repo RepoName, d digest.Digest, tag Tag) (state ManifestState, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return state, err
	}

	err = db.view(func(tx *txn) error {
		state, err = readManifestState(tx, repo, packed, tag)
		return err
	})
	return state, err
}

func readManifestState(tx *txn, repo RepoName, packed []byte, tag Tag) (ManifestState, error) {
	r, err := findRepo(tx, repo)
	if err != nil {
		return ManifestState{}, err
	}
	i, v, found := findManifest(tx, r, packed)
	if !found {
		return ManifestState{}, ErrNotFound
	}
	rec, _, err := unpackManifestHead(v)
	if err != nil {
		return ManifestState{}, err
	}
	state := ManifestState{Repo: repo, Digest: unpackDigest(packed), Tag: tag, Put: time.UnixMilli(rec.put)}

	if tag != "" {
		stored := getTag(tx, r, tag)
		if stored == nil || unpackTagID(stored) != i {
			return ManifestState{}, ErrNotFound
		}
		t, err := unpackTag(stored)
		state.TagPushed, state.version = time.UnixMilli(t.time), versionOf(stored)
		return state, err
	}

	// The command compares this version, so its parts must never change (I10).
	var parts packer
	parts.time(rec.put)
	state.Tags = tagsOn(tx, r, i)
	for _, t := range state.Tags {
		parts.string(string(t))
		parts.string(string(getTag(tx, r, t)))
	}
	state.Indexes, err = listingIndexes(tx, r, packed)
	for _, index := range state.Indexes {
		parts.string(index.String())
	}
	state.version = versionOf(parts.b)
	return state, err
}

func versionOf(content []byte) []byte {
	sum := sha256.Sum256(content)
	return sum[:]
}

// listingIndexes returns the indexes that list a manifest, even if the repository lacks the manifest.
func listingIndexes(tx *txn, r repoID, packed []byte) (all []digest.Digest, err error) {
	for _, i := range indexesOf(tx, r, packed) {
		index, _, err := unpackManifestHead(getManifest(tx, r, i))
		if err != nil {
			return nil, err
		}
		all = append(all, unpackDigest(index.packed))
	}
	return all, nil
}

// deleteUnchanged is the command behind [Store.DeleteUnchanged].
type deleteUnchanged struct {
	stamp
	Repo    string `cbor:"4,keyasint"`
	Digest  []byte `cbor:"5,keyasint"`
	Tag     string `cbor:"6,keyasint,omitempty"`
	Version []byte `cbor:"7,keyasint"`
}

// DeleteUnchanged deletes the tag of a state, or without a tag, its manifest. It returns [ErrConflict] if the tag or
// the manifest was pushed since the state was read. For a manifest, a change of its tags or of the indexes that list it
// is a conflict too. The other errors are those of [Store.DeleteManifest].
//
// While a rollback is possible, the condition cannot be in the log (ADR 297). DeleteUnchanged then undoes a deletion
// that has overtaken a push, before it returns the conflict.
func (s *Store) DeleteUnchanged(ctx context.Context, state ManifestState, actor string) error {
	packed, err := appendDigest(nil, state.Digest)
	if err != nil {
		return err
	}

	err = s.UpgradeFinal(ctx)
	if err == nil {
		c := deleteUnchanged{s.deletionStamp(ctx, actor), string(state.Repo), packed, string(state.Tag), state.version}
		err = s.propose(ctx, c, nil)
	}
	if errors.Is(err, ErrLevel) {
		return s.deleteOrUndo(ctx, state, packed, actor)
	}
	if err != nil {
		return fmt.Errorf("delete in %s: %w", state.Repo, err)
	}
	return nil
}

func (c *commandTx) deleteUnchanged(cmd *deleteUnchanged) (any, error) {
	if !validPacked(cmd.Digest) || cmd.Tag != "" && !validTag(cmd.Tag) {
		return nil, ErrName
	}
	if err := checkUnchanged(c.tx, RepoName(cmd.Repo), cmd.Digest, Tag(cmd.Tag), cmd.Version); err != nil {
		return nil, err
	}

	if cmd.Tag != "" {
		return c.deleteTag(&deleteTag{cmd.stamp, cmd.Repo, cmd.Tag})
	}
	c.revised = true
	return c.deleteManifest(&deleteManifest{cmd.stamp, cmd.Repo, cmd.Digest})
}

// checkUnchanged returns [ErrConflict] if a manifest or its tag has another version, or if the tag has left it.
func checkUnchanged(tx *txn, repo RepoName, packed []byte, tag Tag, version []byte) error {
	now, err := readManifestState(tx, repo, packed, tag)
	if tag != "" && Absent(err) || err == nil && !bytes.Equal(now.version, version) {
		return ErrConflict
	}
	return err
}

// deleteOrUndo is [Store.DeleteUnchanged] with the commands that 1.11.0 knows. Remove in 1.13.0.
func (s *Store) deleteOrUndo(ctx context.Context, state ManifestState, packed []byte, actor string) error {
	err := s.view(func(tx *txn) error { return checkUnchanged(tx, state.Repo, packed, state.Tag, state.version) })
	if err != nil {
		return err
	}

	// A caller that gives up must not separate a deletion from its undo.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	if state.Tag != "" {
		return s.deleteTagOrUndo(ctx, state, actor)
	}
	return s.deleteManifestOrUndo(ctx, state, packed, actor)
}

// undoTimeout limits a deletion together with its undo.
const undoTimeout = time.Minute

func (s *Store) deleteTagOrUndo(ctx context.Context, state ManifestState, actor string) error {
	if err := s.MoveTags(ctx, []TagMove{{Repo: state.Repo, Tag: state.Tag, Was: state.Digest}}, actor); err != nil {
		return err
	}

	// The record of the tag is gone, so any push of its manifest may have been a push of the tag.
	now, err := s.ManifestState(state.Repo, state.Digest, "")
	if Absent(err) || err == nil && now.Put.Equal(state.Put) {
		return nil
	}
	if err == nil {
		_, err = s.UndeleteTag(ctx, state.Repo, state.Tag, actor)
	}
	return conflictAfterUndo(err)
}

func (s *Store) deleteManifestOrUndo(ctx context.Context, state ManifestState, packed []byte, actor string) error {
	if err := s.DeleteManifest(ctx, state.Repo, state.Digest, actor); err != nil {
		return err
	}

	var deleted StoredManifest
	var indexes []digest.Digest
	err := s.view(func(tx *txn) error {
		r, err := findRepo(tx, state.Repo)
		if err != nil {
			return err
		}
		i, _ := findID(tx, kindManifest, packed)
		if deleted, err = deletedManifest(tx, r, i); err == nil {
			indexes, err = listingIndexes(tx, r, packed)
		}
		return err
	})
	if Absent(err) { // a later push has brought the manifest back
		return nil
	}
	if err != nil {
		return err
	}

	sameTags := slices.Equal(deleted.Tags, state.Tags[:min(len(state.Tags), graveTagsMax)])
	if deleted.Put.Equal(state.Put) && sameTags && slices.Equal(indexes, state.Indexes) {
		return nil
	}
	_, err = s.UndeleteManifest(ctx, state.Repo, state.Digest, actor)
	return conflictAfterUndo(err)
}

// conflictAfterUndo returns [ErrConflict], unless the undo has failed with err. A later push needs no undo.
func conflictAfterUndo(err error) error {
	if err == nil || errors.Is(err, ErrConflict) || Absent(err) {
		return ErrConflict
	}
	return fmt.Errorf("it was pushed during its deletion, and must be restored with skerry undelete: %w", err)
}
