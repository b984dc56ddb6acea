package access

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

// addAtLimit calls add for a user who has reached delegateTokensMax, if the new token can replace an expired one. The
// deletion comes last, so that a rejected request deletes nothing.
func (o userOperator) addAtLimit(ctx context.Context, actor string, add func() (string, error)) (string, error) {
	o.all.access.replacing.Lock()
	defer o.all.access.replacing.Unlock()
	if _, err := o.longestExpired(); err != nil {
		return "", err
	}
	secret, err := add()
	if err != nil {
		return "", err
	}
	// The client must get the secret in any case, and must not pass the limit by hanging up.
	if err := o.deleteLongestExpired(context.WithoutCancel(ctx), actor); err != nil {
		outcome.Warn(ctx, "the token was created, but the removal of an expired one failed: "+err.Error())
	}
	return secret, nil
}

// longestExpired returns the token that a new one replaces, or an error if there is none. It spares the members of
// sets, because a sync would take their deletion for a revocation.
func (o userOperator) longestExpired() (meta.Token, error) {
	tokens, _, err := o.managed()
	if err != nil {
		return meta.Token{}, err
	}
	full := fmt.Errorf("%w: %s already has %d tokens; delete some first", api.ErrConflict, o.who, len(tokens))
	clock := o.all.access.Cluster.Clock
	if clock.Doubt() != nil {
		return meta.Token{}, fmt.Errorf("%w, because no expired token is replaced while the clock is in doubt", full)
	}
	now := clock.Now()
	tokens = slices.DeleteFunc(tokens, func(t meta.Token) bool { return t.Expires.IsZero() || now.Before(t.Expires) })
	slices.SortStableFunc(tokens, func(a, b meta.Token) int { return a.Expires.Compare(b.Expires) })
	for _, t := range tokens {
		if member, err := o.all.access.InSet(meta.Grantee{Kind: meta.SubjectToken, Name: t.Name}); err != nil || !member {
			return t, err
		}
	}
	return meta.Token{}, full
}

// deleteLongestExpired chooses the token again, because another request may have renewed the first choice.
func (o userOperator) deleteLongestExpired(ctx context.Context, actor string) error {
	t, err := o.longestExpired()
	if err != nil {
		return err
	}
	if err := o.DeleteToken(ctx, t.Name, actor); err != nil {
		return err
	}
	o.all.access.Audit.recordAccount(ctx, actor, "token/"+t.Name, "deleted after its expiry")
	outcome.Warn(ctx, fmt.Sprintf("the token %s, which expired on %s, was deleted, because a user can have %d tokens",
		t.Name, t.Expires.UTC().Format(time.DateOnly), delegateTokensMax))
	return o.all.warnOfRemains(ctx, func(all credentialList) ([]string, error) {
		if len(all.madeWith(t.Name)) == 0 {
			return nil, nil
		}
		// The user may not see their names.
		return []string{"credentials that were created with " + t.Name + " remain; ask an administrator to check them"}, nil
	})
}
