package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imageapi"
)

// A user is the principal who has sent a request, as package apiserver wants it.
type user struct {
	*auth.Principal
	request *http.Request
	login   func(*http.Request) (*auth.Principal, error)
	access  func() uint64 // see [meta.DB.AccessGeneration]
	last    atomic.Pointer[cachedLogin]
	// mayImport returns nil if the user of a cluster may import images from any registry. It is nil for other users.
	mayImport func(context.Context) error
}

// A cachedLogin is the result of a login. A watch lasts long, and meanwhile the user may lose a role, or the login may
// end.
type cachedLogin struct {
	who        *auth.Principal
	generation uint64
	until      time.Time
}

// checkEvery is how often the login behind a long request is checked if no account, token or role has changed.
const checkEvery = time.Minute

// currentPrincipal returns the principal with its current permissions.
func (u *user) currentPrincipal() (*auth.Principal, error) {
	generation := u.access()
	if last := u.last.Load(); last.generation == generation && time.Now().Before(last.until) {
		return last.who, nil
	}
	who, err := u.login(u.request)
	if err == nil {
		u.last.Store(&cachedLogin{who, generation, time.Now().Add(checkEvery)})
	}
	return who, err
}

// Groups implements [apiserver.User].
func (u *user) Groups() []string {
	if u.Anonymous() {
		return []string{auth.GroupUnauthenticated}
	}
	return append([]string{auth.GroupAuthenticated}, u.Principal.Groups...)
}

// actionOf returns the action that a role must allow for a verb of Kubernetes.
func actionOf(verb apiserver.Verb) auth.Action {
	switch verb {
	case apiserver.VerbGet:
		return auth.Pull
	case apiserver.VerbCreate, apiserver.VerbUpdate:
		return auth.Push
	case apiserver.VerbDelete:
		return auth.Delete
	}
	return auth.Administer // an unknown verb needs all rights
}

// Allow implements [apiserver.User].
func (u *user) Allow(ctx context.Context, verb apiserver.Verb, repository string) error {
	if verb == imageapi.VerbImport && u.mayImport != nil && u.mayImport(ctx) == nil {
		return nil
	}
	who, err := u.currentPrincipal()
	if errors.Is(err, auth.ErrUnavailable) {
		return err
	}
	if err == nil {
		err = who.Allow(ctx, actionOf(verb), repository)
	}
	switch {
	case err == nil, ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, auth.ErrUnavailable) && u.Method == auth.MethodKubernetes:
		return err
	}
	return apiserver.ErrForbidden
}

// imageGroup is the API group of image streams.
const imageGroup = "image.openshift.io"

// retryAfter is when a client may ask again whether it may log in, in seconds.
const retryAfter = 2

// user returns the client that sends a request. Clients without a login are let in if everybody may pull something.
func (a *API) user(r *http.Request) (apiserver.User, error) {
	if err := a.elsewhere(); err != nil {
		return nil, err
	}
	generation := a.Meta.AccessGeneration() // before the login, which is at least as new
	p, err := a.login(r)
	if err != nil {
		return nil, refusal(err)
	}
	u := &user{Principal: p, request: auth.WithoutCatchUp(r), login: a.login, access: a.Meta.AccessGeneration}
	u.last.Store(&cachedLogin{p, generation, time.Now().Add(checkEvery)})
	if a.Kubernetes.IsForwarded(r) {
		u.mayImport = func(ctx context.Context) error { return a.Kubernetes.MayImport(ctx, r) }
	}
	return u, nil
}

func (a *API) login(r *http.Request) (*auth.Principal, error) {
	authenticate := a.Authority.AuthenticateCurrent
	if a.Kubernetes.IsForwarded(r) { // the cluster's own roles have allowed the request
		authenticate = a.Authority.Authenticate
	}
	p, err := authenticate(r)
	if errors.Is(err, auth.ErrNoCredentials) && p != nil && p.Allow(r.Context(), auth.Catalog, "") == nil {
		err = nil
	}
	return p, err
}

// elsewhere returns an error if clients must use the API server of a cluster.
func (a *API) elsewhere() error {
	if !a.Kubernetes.Serves(imageGroup) {
		return nil
	}
	return apiserver.Refuse(http.StatusNotFound, "this registry belongs to a cluster that has image streams itself; "+
		"log in to the API server of that cluster", 0)
}

// refusal returns the answer for a failed login.
func refusal(err error) error {
	var limit *auth.LimitError
	switch {
	case errors.Is(err, auth.ErrNoCredentials), errors.Is(err, auth.ErrBadCredentials):
		return apiserver.Refuse(http.StatusUnauthorized, cmp.Or(auth.Told(err), "Unauthorized"), 0)
	case errors.As(err, &limit):
		return apiserver.Refuse(http.StatusTooManyRequests, limit.Error(), limit.Seconds())
	case errors.Is(err, auth.ErrUnavailable):
		return apiserver.Refuse(http.StatusServiceUnavailable, err.Error(), retryAfter)
	}
	return err
}

// projects returns the names of the projects in which the user sees a repository.
func (a *API) projects(ctx context.Context) ([]string, error) {
	u := apiserver.UserFrom(ctx).(*user) //nolint:forcetypeassert // it comes from API.user
	all, err := a.Namespaces(ctx, access.Viewer(ctx, u.Principal))
	if err != nil {
		return nil, fmt.Errorf("list projects: %w", err)
	}
	names := make([]string, len(all))
	for i, n := range all {
		names[i] = n.Name
	}
	return names, nil
}

// changed records changes in the audit log. Questions about a user change nothing.
func (a *API) changed(r *http.Request, u apiserver.User, err error) {
	if strings.HasSuffix(r.URL.Path, "reviews") {
		return
	}
	if errors.Is(err, apiserver.ErrForbidden) {
		err = fmt.Errorf("%w: %w", api.ErrForbidden, err)
	}
	a.Audit(r, u.String(), err)
}
