package auth

import (
	"context"
	"errors"
	"slices"
)

// errOutdated means that credentials were rejected by a policy that has changed since.
var errOutdated = errors.New("the access rules have changed")

// confirmRejection returns nil if the policy that has rejected credentials is that of the whole cluster, or if no
// leader can tell (I8). Clients over the limits cause no request to the leader.
func (a *Authority) confirmRejection(ctx context.Context, c parsedCredentials) error {
	if c.unconfirmed == nil || a.cfg.CatchUp == nil || a.limits.wait(a.limits.refusalBuckets(c.count)...) > 0 {
		return nil
	}
	return a.confirmPolicy(ctx, c.unconfirmed.generation)
}

// confirmPolicy catches up with the leader, and returns errOutdated if the policy then has another generation.
func (a *Authority) confirmPolicy(ctx context.Context, generation uint64) error {
	_, err := a.cfg.CatchUp(ctx)
	switch {
	case ctx.Err() != nil: // the failure counts, although the client has gone
	case err != nil:
		return &UnavailableError{Err: err, Sentence: "this node is behind the other nodes; try again, or use another node"}
	case a.cfg.Source.AccessGeneration() != generation:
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

// withCurrentRoles calls read, and once more if the request lacks a role, and this node was behind the leader.
func (a *Authority) withCurrentRoles(ctx context.Context, read func() (tokenRequest, error)) (tokenRequest, error) {
	generation := a.cfg.Source.AccessGeneration()
	q, err := read()
	if err != nil || a.cfg.CatchUp == nil || q.who.Method == MethodKubernetes { // a cluster's token gets no scope
		return q, err
	}
	if !slices.ContainsFunc(parseScopes(q.scopes), func(s Scope) bool {
		return s.Type == typeRepository && parseActions(s.Actions)&^q.who.granted(s.Name, false) != 0
	}) {
		return q, nil
	}
	if err := a.confirmPolicy(ctx, generation); !errors.Is(err, errOutdated) {
		return q, err
	}
	return read()
}
