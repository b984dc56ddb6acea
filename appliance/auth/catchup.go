package auth

import (
	"context"
	"errors"
	"net/http"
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

// confirmRoles is confirmPolicy for a principal that may lack a role. Concurrent calls share one request to the leader.
// For anonymous clients over the limit of their address, this node decides alone.
func (a *Authority) confirmRoles(r *http.Request, who *Principal, generation uint64) error {
	if a.cfg.CatchUp == nil || r.Context().Value(noCatchUpKey{}) != nil {
		return nil
	}
	if who.Anonymous() {
		b := a.limits.bucketFor(addressFailures, addressPause, "catch up", ClientAddress(a.cfg.Front.Original(r)))
		if a.limits.wait(b) > 0 {
			return nil
		}
		a.limits.recordFailure(b)
	}
	return a.confirmPolicy(r.Context(), generation)
}

// AuthenticateCurrent is [Authority.Authenticate] with all roles that were granted before the call. It is for APIs and
// pages, which also deny by hiding names. Without a leader, this node decides alone (I8). If this node cannot catch up
// with its leader, the error is [ErrUnavailable]. Administrators lack no role, so they never wait.
func (a *Authority) AuthenticateCurrent(r *http.Request) (*Principal, error) {
	generation := a.cfg.Source.AccessGeneration()
	who, err := a.Authenticate(r)
	if who == nil || who.granted("")&Administer != 0 {
		return who, err
	}
	switch behind := a.confirmRoles(r, who, generation); {
	case errors.Is(behind, errOutdated):
		return a.Authenticate(r)
	case behind != nil:
		return nil, behind
	}
	return who, err
}

// noCatchUpKey marks the context of a request from [WithoutCatchUp].
type noCatchUpKey struct{}

// WithoutCatchUp returns a copy of r for which [Authority.AuthenticateCurrent] does not ask the leader. So a request
// with several checks waits only once.
func WithoutCatchUp(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), noCatchUpKey{}, true))
}

// withCurrentRoles calls read, and once more if the request lacks a role, and this node was behind the leader.
func (a *Authority) withCurrentRoles(r *http.Request, read func() (tokenRequest, error)) (tokenRequest, error) {
	generation := a.cfg.Source.AccessGeneration()
	q, err := read()
	if err != nil || q.who.Method == MethodKubernetes { // a cluster's token gets no scope
		return q, err
	}
	if !slices.ContainsFunc(parseScopes(q.scopes), func(s Scope) bool {
		return s.Type == typeRepository && parseActions(s.Actions)&^q.who.grantedIfPublic(s.Name, false) != 0
	}) {
		return q, nil
	}
	if err := a.confirmRoles(r, q.who, generation); !errors.Is(err, errOutdated) {
		return q, err
	}
	return read()
}
