package meta

import (
	"context"
	"fmt"
)

// replaceHash is the command behind [Store.ReplaceHash].
type replaceHash struct {
	stamp
	Name   string `cbor:"4,keyasint"`
	Secret string `cbor:"5,keyasint"`
	Was    string `cbor:"6,keyasint"`
}

// ReplaceHash is [Store.SetPassword] for an account whose secret is still was. Otherwise it returns [ErrConflict].
func (s *Store) ReplaceHash(ctx context.Context, name, secret, was string) error {
	if err := s.propose(ctx, replaceHash{s.stamp(name), name, secret, was}, nil); err != nil {
		return fmt.Errorf("replace the password hash of %.255q: %w", name, err)
	}
	return nil
}

func (c *commandTx) replaceHash(cmd *replaceHash) (any, error) {
	if err := c.wantSecret(cmd.Name, cmd.Was); err != nil {
		return nil, err
	}
	return c.putAccount(&putAccount{stamp: cmd.stamp, Name: cmd.Name, Secret: cmd.Secret, Mode: secretOnly})
}
