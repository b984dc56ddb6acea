package access

import (
	"context"
	"crypto/fips140"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// rehashAgain is the pause before new hashes are saved that the cluster did not accept.
const rehashAgain = 10 * time.Second

// hashPassword returns the hash of a chosen password. In FIPS mode it uses PBKDF2, unless a node could not read that.
func (a *Control) hashPassword(ctx context.Context, chosen string) (string, error) {
	scheme := auth.HashPassword
	if fips140.Enabled() {
		switch err := a.Meta.Require(ctx, meta.FIPSPasswords); {
		case err == nil:
			scheme = auth.HashPasswordFIPS
		case !errors.Is(err, meta.ErrLevel):
			return "", fmt.Errorf("set password: %w", err)
		}
	}
	hash, err := scheme(chosen)
	if err != nil {
		return "", invalid(err)
	}
	return hash, nil
}

// rehashLoop saves the hashes that replace bcrypt hashes, until ctx ends.
func (a *Control) rehashLoop(ctx context.Context) error {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.Authority.NewHashes():
		case <-again:
		}
		if err := a.Authority.SaveHashes(ctx, a.Meta); err != nil {
			a.Log.DebugContext(ctx, "password hashes not replaced yet", "err", err)
			again = time.After(rehashAgain)
		}
	}
}
