package meta

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// gateKey is the key of the gate in bucketSystem. Its patterns are separated by zero bytes.
const gateKey = "gate"

// These are the limits of a [Gate]. Each pull may compare all of its patterns.
const (
	GatePatternsMax     = 1000
	GatePatternBytesMax = 512
)

// A Gate has the patterns of the repositories whose manifests need a pass; see [Verdict].
type Gate []string

// Covers reports whether the manifests of a repository need a pass.
func (g Gate) Covers(repo RepoName) bool {
	return slices.ContainsFunc(g, func(pattern string) bool { return MatchGlob(pattern, string(repo)) })
}

// Gate returns the gate that is in effect. It is empty if there is none.
func (db *DB) Gate() (g Gate, err error) {
	err = db.view(func(tx *txn) error {
		g = slices.Clone(getGate(tx))
		return nil
	})
	return g, err
}

// getGate reads the gate only once in a transaction, which many pulls share.
func getGate(tx *txn) Gate {
	if tx.gated == nil {
		tx.gated = Gate{}
		if v := bucket(tx, bucketSystem).Get([]byte(gateKey)); v != nil {
			tx.gated = strings.Split(string(v), "\x00")
		}
	}
	return tx.gated
}

// setGate is the command behind [Store.SetGate].
type setGate struct {
	stamp
	Patterns []string `cbor:"4,keyasint,omitempty"`
	Source   []byte   `cbor:"5,keyasint"`           // a key of bucketResources
	Version  uint64   `cbor:"6,keyasint,omitempty"` // that the source must have; 0 if it must not exist
	After    []byte   `cbor:"7,keyasint,omitempty"` // a key of bucketManifests, up to which the command does not look
}

// setGate2 is setGate, but leaves the manifests that have failed.
type setGate2 setGate

type setGateReply struct {
	Done  bool   `cbor:"1,keyasint,omitempty"`
	After []byte `cbor:"2,keyasint,omitempty"` // for the next command
}

// SetGate replaces the gate. It first passes the manifests without a verdict in the repositories that the present gate
// does not cover, and the new one does. So a new gate denies no stored manifest, but a failure outlasts a pause.
//
// source is the object from which the patterns were read. Without a version, it must not exist. SetGate returns
// [ErrConflict] if that object has changed, so that a node that is behind cannot bring an old gate back.
func (s *Store) SetGate(ctx context.Context, patterns []string, source Resource) error {
	key := keyResource(source.Kind, source.Namespace, source.Name)
	keepsFailures, err := s.keepsFailures(patterns)
	if err != nil {
		return fmt.Errorf("set the gate: %w", err)
	}

	var reply setGateReply
	for !reply.Done {
		body := setGate{s.stamp(""), patterns, key, source.Version, reply.After}
		var c commandBody = body
		if keepsFailures {
			c = setGate2(body)
		}

		reply = setGateReply{}
		if err := s.propose(ctx, c, &reply); err != nil {
			return fmt.Errorf("set the gate: %w", err)
		}
	}

	if s.spread != nil {
		s.spread(ctx)
	}
	return nil
}

// keepsFailures reports whether a change of the gate uses setGate2. That command ends the time for a rollback, so it
// waits until a failure is at stake. Beside an older node it is useless, because that node would use setGate.
// The waiting serves only 1.11.0. Remove in 1.13.0.
func (s *Store) keepsFailures(next Gate) (bool, error) {
	if level, err := s.level(); err != nil || level >= Level {
		return err == nil, err
	}
	if s.allowed(typeOf(setGate2{})) != nil {
		return false, nil //nolint:nilerr // the cluster has an older node
	}

	before, err := s.Gate()
	if err != nil {
		return false, err
	}
	added, err := s.UnpassedIn(func(repo RepoName) bool { return next.Covers(repo) && !before.Covers(repo) })
	return slices.ContainsFunc(added, func(u Unpassed) bool { return u.Failure != "" }), err
}

func (c *commandTx) setGate(cmd *setGate) (any, error) {
	return c.passAndSetGate(cmd, func(Unpassed) bool { return true })
}

func (c *commandTx) setGate2(cmd *setGate2) (any, error) {
	return c.passAndSetGate((*setGate)(cmd), func(u Unpassed) bool { return u.Failure == "" })
}

// passAndSetGate passes at most one batch, so a large registry needs many commands, and pushes arrive between them.
// Therefore the gate takes effect only in a command that has looked at all manifests, and has left none that passes.
func (c *commandTx) passAndSetGate(cmd *setGate, passes func(Unpassed) bool) (any, error) {
	if err := c.maySetGate(cmd); err != nil {
		return nil, err
	}

	before, next := getGate(c.tx), Gate(cmd.Patterns)
	isNew := func(repo RepoName) bool { return next.Covers(repo) && !before.Covers(repo) }
	var found []manifestKey
	err := eachUnpassed(c.tx, isNew, cmd.After, func(key manifestKey, u Unpassed) bool {
		if passes(u) {
			found = append(found, key)
		}
		return len(found) < batchMax
	})
	if err != nil {
		return nil, err
	}

	for _, key := range found {
		if err := c.putVerdict(key, ""); err != nil {
			return nil, err
		}
	}

	switch {
	case len(found) == batchMax:
		last := found[len(found)-1]
		return setGateReply{After: keyRepoID(last.repo, last.id)}, nil
	case len(cmd.After) > 0:
		return setGateReply{}, nil
	}
	return setGateReply{Done: true}, c.putGate(next)
}

// maySetGate returns the refusal of a command, or nil.
func (c *commandTx) maySetGate(cmd *setGate) error {
	invalid := func(pattern string) bool { return !within(pattern, 1, GatePatternBytesMax) }
	if len(cmd.Patterns) > GatePatternsMax || slices.ContainsFunc(cmd.Patterns, invalid) {
		return ErrName
	}
	var source resourceRecord
	if v := bucket(c.tx, bucketResources).Get(cmd.Source); v != nil {
		if err := decode(v, &source); err != nil {
			return err
		}
	}
	if source.Version != cmd.Version {
		return ErrConflict
	}
	return nil
}

func (c *commandTx) putGate(g Gate) error {
	c.tx.gated = nil
	if len(g) == 0 {
		return bucket(c.tx, bucketSystem).Delete([]byte(gateKey))
	}
	return bucket(c.tx, bucketSystem).Put([]byte(gateKey), []byte(strings.Join(g, "\x00")))
}
