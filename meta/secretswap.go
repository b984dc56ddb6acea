package meta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
)

// swapsMax is how many secrets one command may swap.
const swapsMax = 1000

// A SecretSwap changes a secret if it has the expected value. An empty value that is not nil is a secret that exists.
type SecretSwap struct {
	Name  string
	Was   []byte // nil if the secret must not exist
	Value []byte // nil deletes the secret
}

// swapSecrets is the command behind [Store.SwapSecrets].
type swapSecrets struct {
	stamp
	Swaps []secretSwap `cbor:"4,keyasint,omitempty"`
}

type secretSwap struct {
	Name   string `cbor:"1,keyasint"`
	Was    []byte `cbor:"2,keyasint,omitempty"` // SHA-256, so that the log gets no further copy of an old key
	Value  []byte `cbor:"3,keyasint,omitempty"`
	Delete bool   `cbor:"4,keyasint,omitempty"`
}

// SecretOrNil is [DB.Secret], but returns nil for a secret that does not exist, as [SecretSwap] expects it.
func (db *DB) SecretOrNil(name string) ([]byte, error) {
	value, err := db.Secret(name)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return value, err
}

// SwapSecrets changes up to 1,000 secrets, all or none. It returns [ErrConflict] if one does not have the expected
// value, and [ErrName] for a repeated name or beyond the limits of [Store.PutSecret]. Unlike PutSecret, it raises
// [DB.AccessGeneration]. Its first use prevents a rollback.
func (s *Store) SwapSecrets(ctx context.Context, swaps []SecretSwap, actor string) error {
	cmd := swapSecrets{stamp: s.stamp(actor)}
	for _, w := range swaps {
		cmd.Swaps = append(cmd.Swaps, secretSwap{w.Name, hashOfSecret(w.Was), w.Value, w.Value == nil})
	}
	if err := s.propose(ctx, cmd, nil); err != nil {
		return fmt.Errorf("replace keys: %w", err)
	}
	return nil
}

// hashOfSecret returns nil for a secret that does not exist.
func hashOfSecret(value []byte) []byte {
	if value == nil {
		return nil
	}
	sum := sha256.Sum256(value)
	return sum[:]
}

func (c *commandTx) swapSecrets(cmd *swapSecrets) (any, error) {
	if !cmd.valid() {
		return nil, ErrName
	}
	b := bucket(c.tx, bucketSecrets)
	for _, w := range cmd.Swaps {
		if !bytes.Equal(hashOfSecret(b.Get([]byte(w.Name))), w.Was) {
			return nil, ErrConflict
		}
	}
	for _, w := range cmd.Swaps {
		var err error
		if w.Delete {
			err = b.Delete([]byte(w.Name))
		} else {
			err = b.Put([]byte(w.Name), append([]byte{}, w.Value...))
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (cmd *swapSecrets) valid() bool {
	seen := map[string]bool{}
	for _, w := range cmd.Swaps {
		if !within(w.Name, 1, secretNameMax) || len(w.Value) > secretMax || seen[w.Name] {
			return false
		}
		seen[w.Name] = true
	}
	return len(cmd.Swaps) <= swapsMax
}
