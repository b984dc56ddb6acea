package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// userVerifier lets package auth verify the users of the Kubernetes cluster.
type userVerifier struct {
	kube   *kube.Cluster
	owners *owner.Owners
	db     *meta.DB
}

var _ auth.Kubernetes = userVerifier{}

// UserByToken implements [auth.Kubernetes].
func (v userVerifier) UserByToken(ctx context.Context, token string) (auth.KubernetesUser, error) {
	return v.user(ctx, token, false)
}

// UserByGivenToken implements [auth.Kubernetes].
func (v userVerifier) UserByGivenToken(ctx context.Context, token string) (auth.KubernetesUser, error) {
	return v.user(ctx, token, true)
}

// user returns the user that a token belongs to. If given is set, the scopes of the token do not count.
func (v userVerifier) user(ctx context.Context, token string, given bool) (auth.KubernetesUser, error) {
	u, until, err := v.kube.User(ctx, token)
	if err != nil {
		return auth.KubernetesUser{}, asAuth(err)
	}
	if given {
		u.Extra = maps.Clone(u.Extra) // the cache has the original
		delete(u.Extra, kube.ScopesOfTokens)
	}
	g := v.withPermissions(u)
	g.Until = until
	return g, nil
}

// HasSignIn implements [auth.Kubernetes].
func (v userVerifier) HasSignIn() bool { return v.kube.HasOAuth() }

// SignInClient implements [auth.Kubernetes].
func (v userVerifier) SignInClient(ctx context.Context) (c auth.OAuthClient, err error) {
	s, err := v.kube.OAuth(ctx)
	if err != nil {
		return c, asAuth(err)
	}
	transport, err := tls.ForeignTransport(s.CA, false)
	if err != nil {
		return c, fmt.Errorf("connect to the OAuth server of the cluster: %w", err)
	}
	transport.DisableKeepAlives = true // it serves one sign-in
	return auth.OAuthClient{
		ID: s.Client, Secret: s.Secret, SecretInForm: true, AuthURL: s.AuthURL, TokenURL: s.TokenURL,
		Scopes: []string{"user:info", "user:check-access"}, HTTP: &http.Client{Transport: transport},
	}, nil
}

// Anyone implements [auth.Kubernetes].
func (v userVerifier) Anyone() auth.KubernetesUser { return v.withPermissions(kube.Anonymous()) }

// withPermissions returns u with the permissions that the cluster grants.
func (v userVerifier) withPermissions(u kube.User) auth.KubernetesUser {
	return auth.KubernetesUser{Name: u.Name, May: func(ctx context.Context, actions auth.Action, repo string) error {
		for _, a := range []struct {
			action auth.Action
			act    kube.Act
		}{
			{auth.Pull, kube.Pull},
			{auth.Push, kube.Push},
			{auth.Delete, kube.Delete},
			{auth.Catalog, kube.List},
			{auth.Scrape, kube.Scrape},
		} {
			if actions&a.action == 0 {
				continue
			}
			err := v.owners.May(ctx, u, a.act, meta.RepoName(repo))
			if err == nil && a.action == auth.Push && !v.repositoryExists(repo) {
				err = v.kube.MayBegin(ctx, u, repo)
			}
			if err != nil {
				return asAuth(err)
			}
		}
		return nil
	}}
}

// repositoryExists reports whether the repository exists.
func (v userVerifier) repositoryExists(repo string) bool {
	_, _, err := v.db.Tags(meta.RepoName(repo), "", 1)
	return !errors.Is(err, meta.ErrRepositoryUnknown)
}

// asAuth translates an error of package kube to one of package auth.
func asAuth(err error) error {
	switch {
	case errors.Is(err, kube.ErrExpired):
		return errors.Join(auth.ErrBadCredentials, auth.ErrExpired)
	case errors.Is(err, kube.ErrUnknown):
		return auth.ErrBadCredentials
	case errors.Is(err, kube.ErrDenied):
		return auth.ErrDenied
	case owner.IsLocked(err):
		return fmt.Errorf("%w: %w", auth.ErrDenied, &registry.DeniedError{Reason: err.Error()})
	case errors.Is(err, kube.ErrNamespaces), errors.Is(err, owner.ErrUnrecorded):
		return &auth.UnavailableError{Err: err, Sentence: err.Error()}
	case errors.Is(err, kube.ErrUnchecked):
		return &auth.UnavailableError{
			Err: err,
			Sentence: "the Kubernetes API cannot check these credentials, " +
				"because a server that it asks does not respond; try again",
		}
	case errors.Is(err, kube.ErrUnavailable):
		return &auth.UnavailableError{
			Err: err, Sentence: "the Kubernetes API, which knows these credentials, does not respond; try again",
		}
	}
	return err
}
