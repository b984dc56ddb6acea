package meta

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
)

// FailureMax is the length of the longest [Verdict.Failure], in bytes.
const FailureMax = 1024

// A record in bucketVerdicts begins with one of these. The text of a failure follows.
const (
	verdictPass byte = iota + 1
	verdictFailure
)

// A Verdict says whether a manifest has passed the [Gate]. A pass is final. It ends only when the manifest is deleted,
// and can no longer be undeleted. An index needs no verdict.
type Verdict struct {
	Repo    RepoName
	Digest  digest.Digest
	Failure string // why the manifest has failed; "" for a pass
}

// An Unpassed is a manifest that needs a pass, and has none.
type Unpassed struct {
	Repo    RepoName
	Digest  digest.Digest
	Pushed  time.Time
	Failure string // "" if it has no verdict yet
}

// setVerdicts is the command behind [Store.SetVerdicts].
type setVerdicts struct {
	stamp
	Verdicts []verdictItem `cbor:"4,keyasint,omitempty"`
}

type verdictItem struct {
	Repo    string `cbor:"1,keyasint"`
	Digest  []byte `cbor:"2,keyasint"`
	Failure string `cbor:"3,keyasint,omitempty"`
}

// SetVerdicts stores verdicts. It skips the manifests that are gone, or have a pass. It returns [ErrName] if a failure
// is too long.
func (s *Store) SetVerdicts(ctx context.Context, all []Verdict) error {
	for chunk := range slices.Chunk(all, batch) {
		c := setVerdicts{stamp: s.stamp("")}
		for _, v := range chunk {
			packed, err := appendDigest(nil, v.Digest)
			if err != nil {
				return err
			}
			c.Verdicts = append(c.Verdicts, verdictItem{string(v.Repo), packed, v.Failure})
		}
		if err := s.propose(ctx, c, nil); err != nil {
			return fmt.Errorf("store verdicts: %w", err)
		}
	}
	return nil
}

func (c *commandTx) setVerdicts(cmd *setVerdicts) (any, error) {
	invalid := func(v verdictItem) bool {
		return !validRepoName(v.Repo) || !validPacked(v.Digest) || len(v.Failure) > FailureMax
	}
	if len(cmd.Verdicts) > batchMax || slices.ContainsFunc(cmd.Verdicts, invalid) {
		return nil, ErrName
	}
	for _, v := range cmd.Verdicts {
		r, _ := findRepo(c.tx, RepoName(v.Repo)) // 0 if it is unknown
		i, _, found := findManifest(c.tx, r, v.Digest)
		if passed, _ := getVerdict(c.tx, manifestKey{r, i}); passed || !found {
			continue
		}
		if err := c.putVerdict(manifestKey{r, i}, v.Failure); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c *commandTx) putVerdict(key manifestKey, failure string) error {
	v := []byte{verdictPass}
	if failure != "" {
		v = append([]byte{verdictFailure}, failure...)
	}
	c.changeContent(key.repo, "")
	return putNew(bucket(c.tx, bucketVerdicts), keyRepoID(key.repo, key.id), v)
}

// unpackVerdict decodes a record. An invalid one counts as no verdict, so that its manifest is judged again.
func unpackVerdict(v []byte) (passed bool, failure string) {
	if len(v) > 1 && v[0] == verdictFailure {
		return false, string(v[1:])
	}
	return len(v) == 1 && v[0] == verdictPass, ""
}

func getVerdict(tx *txn, key manifestKey) (passed bool, failure string) {
	var buf [maxIDKey]byte
	return unpackVerdict(bucket(tx, bucketVerdicts).Get(appendID(appendRepo(buf[:0], key.repo), key.id)))
}

// addVerdict sets the fields of m that depend on the gate.
func addVerdict(tx *txn, repo RepoName, key manifestKey, m *Manifest) {
	if getGate(tx).Covers(repo) && !isIndex(m.MediaType) {
		passed, failure := getVerdict(tx, key)
		m.Unpassed, m.Failure = !passed, failure
	}
}

// Unpassed returns the manifests that need a pass, and have none. It reads the keys of all manifests behind the gate.
func (db *DB) Unpassed() (all []Unpassed, err error) {
	err = db.view(func(tx *txn) error {
		gate := getGate(tx)
		if len(gate) == 0 {
			return nil
		}
		return eachUnpassed(tx, gate.Covers, nil, func(_ manifestKey, u Unpassed) bool {
			all = append(all, u)
			return true
		})
	})
	return all, err
}

// UnpassedIn is [DB.Unpassed] for the repositories that selected chooses, whether the gate covers them or not.
func (db *DB) UnpassedIn(selected func(RepoName) bool) (all []Unpassed, err error) {
	err = db.view(func(tx *txn) error {
		return eachUnpassed(tx, selected, nil, func(_ manifestKey, u Unpassed) bool {
			all = append(all, u)
			return true
		})
	})
	return all, err
}

// VerdictOf returns the stored verdict of a manifest, whether the gate covers its repository or not. It returns
// [ErrNotFound] if the manifest is absent.
func (db *DB) VerdictOf(repo RepoName, d digest.Digest) (passed bool, failure string, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return false, "", err
	}

	err = db.view(func(tx *txn) error {
		r, _ := findRepo(tx, repo) // 0 if it is unknown
		i, _, found := findManifest(tx, r, packed)
		if !found {
			return ErrNotFound
		}
		passed, failure = getVerdict(tx, manifestKey{r, i})
		return nil
	})
	return passed, failure, err
}

// eachUnpassed visits the manifests without a pass in the selected repositories, until visit returns false. It skips
// indexes, and the keys of bucketManifests up to after.
func eachUnpassed(tx *txn, selected func(RepoName) bool, after []byte, visit func(manifestKey, Unpassed) bool) error {
	names := selectRepos(tx, selected)
	for _, r := range slices.Sorted(maps.Keys(names)) {
		prefix := keyRepo(r)
		last, continues := bytes.CutPrefix(after, prefix)
		if !continues {
			if bytes.Compare(prefix, after) < 0 {
				continue
			}
			last = nil
		}
		if more, err := eachUnpassedIn(tx, r, names[r], last, visit); err != nil || !more {
			return err
		}
	}
	return nil
}

// selectRepos returns the selected repositories that have a manifest.
func selectRepos(tx *txn, selected func(RepoName) bool) map[repoID]RepoName {
	names := map[repoID]RepoName{}
	for name, v := range under(bucket(tx, bucketListed), nil) {
		if r, ok := parseRepo(v); ok && selected(RepoName(name)) {
			names[r] = RepoName(name)
		}
	}
	return names
}

// eachUnpassedIn is eachUnpassed for the manifests of one repository whose ids follow last.
func eachUnpassedIn(
	tx *txn, r repoID, name RepoName, last []byte, visit func(manifestKey, Unpassed) bool,
) (more bool, err error) {
	verdicts := newFollower(tx, bucketVerdicts, keyRepo(r))
	for k, v := range following(bucket(tx, bucketManifests), keyRepo(r), last) {
		var passed bool
		var failure string
		if verdicts.has(k) {
			passed, failure = unpackVerdict(verdicts.v)
		}
		if passed {
			continue
		}
		m, _, err := readManifest(v)
		if err != nil {
			return false, err
		}
		i, _ := parseID(k)
		if !isIndex(m.MediaType) && !visit(manifestKey{r, i}, Unpassed{name, m.Digest, m.Pushed, failure}) {
			return false, nil
		}
	}
	return true, nil
}

func (c *checker) checkVerdict(k, v []byte) {
	if passed, failure := unpackVerdict(v); !passed && failure == "" {
		c.problem("record", bucketVerdicts, k, "is neither a pass nor a failure")
	}
	if c.get(bucketManifests, k) == nil && c.get(bucketGraves, k) == nil {
		c.problem("verdicts", bucketVerdicts, k, "belongs to no manifest")
	}
}
