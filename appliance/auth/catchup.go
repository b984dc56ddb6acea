package auth

import (
	"context"
	"errors"
)

// errOutdated means that credentials were rejected by a policy that has changed since.
var errOutdated = errors.New("the access rules have changed")

// confirmRejection returns nil if the policy that has rejected credentials is that of the whole cluster, or if no
// leader can tell (I8). Clients over the limits cause no request to the leader.
func (a *Authority) confirmRejection(ctx context.Context, c parsedCredentials) error {
	if c.unconfirmed == nil || a.cfg.CatchUp == nil || a.limits.wait(a.limits.refusalBuckets(c.count)...) > 0 {
		return nil
	}
	_, err := a.cfg.CatchUp(ctx)
	switch {
	case ctx.Err() != nil: // the failure counts, although the client has gone
	case err != nil:
		return &UnavailableError{Err: err, Sentence: "this node is behind the other nodes; try again, or use another node"}
	case a.cfg.Source.AccessGeneration() != c.unconfirmed.generation:
		return errOutdated
	}
	return nil
}

// withCatchUp calls attempt, and once more with the new policy if p was outdated. attempt must pass unconfirmed to
// [Authority.try] in its credentials.
func (a *Authority) withCatchUp(
	p *policy, attempt func(p, unconfirmed *policy) (*verifiedLogin, error),
) (*verifiedLogin, error) {
	l, err := attempt(p, p)
	if !errors.Is(err, errOutdated) {
		return l, err
	}
	if p, err = a.currentPolicy(); err != nil {
		return nil, err
	}
	return attempt(p, nil)
}
