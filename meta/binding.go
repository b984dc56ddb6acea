package meta

import (
	"bytes"
	"context"
	"fmt"
	"time"
)

// Limits of the fields of a role binding, in bytes.
const (
	subjectMax = 255
	roleMax    = 255
)

// A SubjectKind is the kind of a subject. The values are those of Kubernetes, except SubjectToken.
type SubjectKind string

// The kinds of subjects.
const (
	SubjectUser  SubjectKind = "User"
	SubjectGroup SubjectKind = "Group"
	SubjectToken SubjectKind = "Token" // a robot's token; the subject is the name of the token
)

// A Binding grants a role to a subject for everything that the pattern On matches. This package does not interpret
// roles and patterns.
type Binding struct {
	Role    string
	Kind    SubjectKind
	Subject string
	On      string
	Created time.Time
	Actor   string // name of the account that granted it
}

type bindingRecord struct {
	Created int64  `cbor:"1,keyasint"`
	Actor   string `cbor:"2,keyasint,omitempty"`
}

// keyBindings returns the prefix of a subject's bindings. No part contains a zero byte.
func keyBindings(kind SubjectKind, subject string) []byte {
	return []byte(string(kind) + "\x00" + subject + "\x00")
}

func keyBinding(b Binding) []byte {
	return append(keyBindings(b.Kind, b.Subject), b.Role+"\x00"+b.On...)
}

// parseBinding is the inverse of keyBinding.
func parseBinding(key []byte) (b Binding, ok bool) {
	parts := bytes.Split(key, []byte{0})
	if len(parts) != 4 {
		return b, false
	}
	b.Kind = SubjectKind(parts[0])
	b.Subject = string(parts[1])
	b.Role = string(parts[2])
	b.On = string(parts[3])
	return b, b.valid()
}

func (b Binding) valid() bool {
	switch b.Kind {
	case SubjectUser, SubjectGroup, SubjectToken:
	default:
		return false
	}
	return within(b.Subject, 1, subjectMax) && within(b.Role, 1, roleMax) && within(b.On, 1, patternMax)
}

// Bindings returns all role bindings, sorted by kind, subject, role and pattern.
func (db *DB) Bindings() (all []Binding, err error) {
	err = db.view(func(tx *txn) error {
		all, err = bindings(tx, nil)
		return err
	})
	return all, err
}

// bindings returns the bindings whose keys have a prefix.
func bindings(tx *txn, prefix []byte) (all []Binding, err error) {
	for rest, v := range under(bucket(tx, bucketBindings), prefix) {
		k := append(bytes.Clone(prefix), rest...)
		var rec bindingRecord
		if err := decode(v, &rec); err != nil {
			return nil, err
		}
		b, ok := parseBinding(k)
		if !ok {
			return nil, fmt.Errorf("role binding %q: %w", k, ErrCorrupt)
		}
		b.Created = time.UnixMilli(rec.Created)
		b.Actor = rec.Actor
		all = append(all, b)
	}
	return all, nil
}

// grant is the command behind [Store.Grant].
type grant struct {
	stamp
	Kind    SubjectKind `cbor:"4,keyasint"`
	Subject string      `cbor:"5,keyasint"`
	Role    string      `cbor:"6,keyasint"`
	On      string      `cbor:"7,keyasint"`
}

func (b grant) of() Binding {
	return Binding{Role: b.Role, Kind: b.Kind, Subject: b.Subject, On: b.On}
}

// Grant adds a binding. An existing one stays unchanged. Grant ignores b.Created and b.Actor. It returns [ErrName] if
// a field is empty, too long or of an unknown kind. It returns [ErrNotFound] for a token that does not exist. Users
// and groups are not checked, because another system may define them.
func (s *Store) Grant(ctx context.Context, b Binding, actor string) error {
	c := grant{s.stamp(actor), b.Kind, b.Subject, b.Role, b.On}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("grant %s to %s %s on %s: %w", b.Role, b.Kind, b.Subject, b.On, err)
	}
	return nil
}

func (c *commandTx) grant(cmd *grant) (any, error) {
	b := cmd.of()
	if !b.valid() {
		return nil, ErrName
	}
	if b.Kind == SubjectToken && bucket(c.tx, bucketTokens).Get([]byte(b.Subject)) == nil {
		return nil, ErrNotFound
	}
	return nil, c.putBinding(b, cmd.Actor)
}

func (c *commandTx) putBinding(b Binding, actor string) error {
	all := bucket(c.tx, bucketBindings)
	if all.Get(keyBinding(b)) != nil {
		return nil
	}
	return all.Put(keyBinding(b), encode(bindingRecord{c.now, actor}))
}

// revoke is the command behind [Store.Revoke].
type revoke grant

// Revoke removes a binding. It returns [ErrNotFound] if there is none.
func (s *Store) Revoke(ctx context.Context, b Binding, actor string) error {
	c := revoke{s.stamp(actor), b.Kind, b.Subject, b.Role, b.On}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("revoke %s of %s %s on %s: %w", b.Role, b.Kind, b.Subject, b.On, err)
	}
	return nil
}

func (c *commandTx) revoke(cmd *revoke) (any, error) {
	all := bucket(c.tx, bucketBindings)
	if b := (*grant)(cmd).of(); b.valid() && all.Get(keyBinding(b)) != nil {
		return nil, all.Delete(keyBinding(b))
	}
	return nil, ErrNotFound
}

// dropBindings removes all bindings of a subject.
func (c *commandTx) dropBindings(kind SubjectKind, subject string) error {
	all := bucket(c.tx, bucketBindings)
	prefix := keyBindings(kind, subject)
	var keys [][]byte
	for rest := range under(all, prefix) {
		keys = append(keys, append(bytes.Clone(prefix), rest...))
	}
	for _, k := range keys {
		if err := all.Delete(k); err != nil {
			return err
		}
	}
	return nil
}
