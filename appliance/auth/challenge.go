package auth

import (
	"errors"
	"net/http"
	"slices"
	"strings"
)

// An Access is a permission that a request needs.
type Access struct {
	Repo    string // "" for the catalog
	Actions Action
}

// Challenge returns the value of WWW-Authenticate for a request that needs access. err is the reason for the refusal.
//
// The challenge offers only the token service, and not Basic. After a login, docker may keep only a refresh token. If
// Basic were offered, too, docker would look for a password that it does not have. Requests with a Basic login are
// still accepted.
func (a *Authority) Challenge(r *http.Request, err error, access ...Access) string {
	at, known := a.cfg.Front.address(a.cfg.Front.Original(r))
	if !known && !a.guesses.Swap(true) {
		a.cfg.Log.WarnContext(r.Context(), "a proxy does not say how clients reach the registry: set public-url",
			"guess", at.String())
	}
	bearer := `Bearer realm="` + at.String() + a.cfg.TokenPath() + `",service="` + at.Host + `"`
	if scope := scopeString(access); scope != "" {
		bearer += `,scope="` + scope + `"`
	}
	switch {
	case errors.Is(err, ErrScope):
		bearer += `,error="insufficient_scope"`
	case errors.Is(err, ErrBadCredentials):
		bearer += `,error="invalid_token"`
	}
	return bearer
}

// Host returns the host and port under which the client of r reaches the registry.
func (a *Authority) Host(r *http.Request) string {
	at, _ := a.cfg.Front.address(a.cfg.Front.Original(r))
	return at.Host
}

// Advice returns a hint for a client whose credentials were refused, or "" if r does not show the cause. One cause is
// known: a login without a password. Docker stores a refresh token instead of the password in config.json, and
// Kubernetes reads only names and passwords from that file.
func Advice(r *http.Request) string {
	if name, password, ok := r.BasicAuth(); !ok || name == "" || password != "" {
		return ""
	}
	return "the credentials have a name but no password; if they are " +
		"a Kubernetes pull secret made from docker's config.json, " +
		"make it with kubectl create secret docker-registry instead"
}

// Guesses reports whether a challenge had to guess the URL of the registry, because a proxy did not pass on the scheme
// that the client used.
func (a *Authority) Guesses() bool { return a.guesses.Load() }

// scopeString formats access as the scope of the distribution token specification, with one entry for each repository.
func scopeString(access []Access) string {
	var scopes []string
	var repos []string
	actions := map[string]Action{}
	for _, a := range access {
		if a.Repo == "" {
			scopes = append(scopes, typeRegistry+":"+nameCatalog+":"+wildcard)
			continue
		}
		if !slices.Contains(repos, a.Repo) {
			repos = append(repos, a.Repo)
		}
		actions[a.Repo] |= a.Actions
	}
	for _, repo := range repos {
		if names := actionNames(actions[repo]); len(names) > 0 {
			scopes = append(scopes, typeRepository+":"+repo+":"+strings.Join(names, ","))
		}
	}
	return strings.Join(scopes, " ")
}
