package meta

import (
	"context"
	"fmt"
)

// AccountsLock is the name for [Store.Locked] while a caller reads accounts, and then changes or deletes one. The
// condition of [Store.ReplaceAccount] alone misses a change of groups, and of other accounts.
const AccountsLock = "accounts"

// replaceAccount is the command behind [Store.ReplaceAccount].
type replaceAccount struct {
	stamp
	Name   string   `cbor:"4,keyasint"`
	Secret string   `cbor:"5,keyasint"`
	Admin  bool     `cbor:"6,keyasint,omitempty"`
	Groups []string `cbor:"7,keyasint,omitempty"`
	Was    string   `cbor:"8,keyasint,omitempty"` // the secret that the account must have; "" for a new account
}

// ReplaceAccount is [Store.PutAccount] for an account whose secret is still was. If was is empty, the account must be
// new, and no other name may differ from its name only in the case of the letters A to Z. ReplaceAccount returns
// [ErrConflict] if the condition does not hold.
func (s *Store) ReplaceAccount(ctx context.Context, a Account, was, actor string) error {
	if err := s.propose(ctx, replaceAccount{s.stamp(actor), a.Name, a.Secret, a.Admin, a.Groups, was}, nil); err != nil {
		return fmt.Errorf("put account %.255q: %w", a.Name, err)
	}
	return nil
}

func (c *commandTx) replaceAccount(cmd *replaceAccount) (any, error) {
	if err := c.wantSecret(cmd.Name, cmd.Was); err != nil {
		return nil, err
	}
	if cmd.Was == "" {
		for name := range under(bucket(c.tx, bucketAccounts), nil) {
			if sameLetters(name, cmd.Name) {
				return nil, ErrConflict
			}
		}
	}
	return c.putAccount(&putAccount{cmd.stamp, cmd.Name, cmd.Secret, cmd.Admin, cmd.Groups, putAnyway})
}

// wantSecret returns ErrConflict unless an account has this secret. An account that does not exist has the secret "".
func (c *commandTx) wantSecret(name, secret string) error {
	if !within(name, 1, accountNameMax) {
		return ErrName
	}
	var old accountRecord
	if v := bucket(c.tx, bucketAccounts).Get([]byte(name)); v != nil {
		if err := decode(v, &old); err != nil {
			return err
		}
	}
	if old.Secret != secret {
		return ErrConflict
	}
	return nil
}

// sameLetters reports whether two names differ at most in the case of the letters A to Z. It does not use the tables of
// Unicode, because these change with the version of Go (I10).
func sameLetters(a []byte, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i, c := range a {
		lower := c | ' '
		if c != b[i] && (lower != b[i]|' ' || lower < 'a' || lower > 'z') {
			return false
		}
	}
	return true
}
