package auth

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Basic is the challenge of HTTP's Basic scheme (RFC 7617). The token service sends it to ask for a name and a
// password.
const Basic = `Basic realm="Skerry", charset="UTF-8"`

// formMax bounds the body of a request for a token, in bytes.
const formMax = 64 << 10

// retryAfter is the value of Retry-After, in seconds, for a login that could not be checked.
const retryAfter = "2"

// errGrant is returned for a malformed token request. The client sees the whole message.
var errGrant = errors.New("invalid request")

// tokenResponse is the response of the token service, for the distribution token specification and its OAuth2 form.
type tokenResponse struct {
	Token        string `json:"token"`
	AccessToken  string `json:"access_token"`
	ExpiresIn    int    `json:"expires_in"` // seconds
	IssuedAt     string `json:"issued_at"`
	RefreshToken string `json:"refresh_token,omitempty"`
	Scope        string `json:"scope,omitempty"` // the granted scopes; only in the OAuth2 form
}

// A tokenRequest is a request for a token, after authentication.
type tokenRequest struct {
	who     *Principal
	scopes  []string
	offline bool   // the client also wants a refresh token
	refresh string // the refresh token of the request, or ""
	shown   string // the password or token of the request, or ""
	oauth   bool
}

// TokenPath is the path of the token service. It is below /v2/, because some proxies forward only that path. It cannot
// collide with a repository, because names of repositories never begin with an underscore. The service also answers at
// /token.
const TokenPath = "/v2/_token"

// OpenShiftTokenPath is the path of the token service of OpenShift's integrated registry.
const OpenShiftTokenPath = "/openshift/token" //nolint:gosec // only a path

// IsTokenPath reports whether a challenge can name a path as that of the token service.
func IsTokenPath(path string) bool {
	return path == "/token" || path == TokenPath || path == OpenShiftTokenPath
}

// ServeHTTP implements the token service. It accepts GET with an optional Basic login, and POST in the OAuth2 form with
// a password or a refresh token.
func (a *Authority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q tokenRequest
	var err error
	switch r.Method {
	case http.MethodGet:
		q, err = a.withCurrentRoles(r, func() (tokenRequest, error) { return a.askedByGet(r) })
	case http.MethodPost:
		q, err = a.withCurrentRoles(r, func() (tokenRequest, error) { return a.askedByPost(w, r) })
	default:
		w.Header().Set("Allow", "GET, POST")
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	var answer tokenResponse
	if err == nil {
		answer, err = a.answer(r, q)
	}
	if err != nil {
		a.refuse(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, answer)
}

func (a *Authority) askedByGet(r *http.Request) (tokenRequest, error) {
	q := r.URL.Query()
	who, err := a.Authenticate(r)
	if errors.Is(err, ErrNoCredentials) {
		err = nil // the client gets an anonymous token
	}
	return tokenRequest{
		who: who, scopes: q["scope"], offline: q.Get("offline_token") == "true",
		shown: a.presentedSecret(r),
	}, err
}

func (a *Authority) askedByPost(w http.ResponseWriter, r *http.Request) (tokenRequest, error) {
	r.Body = http.MaxBytesReader(w, r.Body, formMax)
	if err := r.ParseForm(); err != nil {
		return tokenRequest{}, fmt.Errorf("%w: the body is not a form: %w", errGrant, err)
	}
	f := r.PostForm
	q := tokenRequest{
		scopes: f["scope"], offline: f.Get("access_type") == "offline", oauth: true,
	}
	var err error
	switch f.Get("grant_type") {
	case "password":
		login := withBasic(r, f)
		q.shown = a.presentedSecret(login)
		q.who, err = a.Authenticate(login)
	case "refresh_token":
		q.refresh = f.Get("refresh_token")
		q.who, err = a.refreshed(r, q.refresh)
	default:
		err = fmt.Errorf("%w: grant_type must be password or refresh_token", errGrant)
	}
	return q, err
}

// withBasic returns a copy of r with the name and the password of the form as its Basic login.
func withBasic(r *http.Request, f url.Values) *http.Request {
	c := r.Clone(r.Context())
	login := f.Get("username") + ":" + f.Get("password")
	c.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	return c
}

func (a *Authority) answer(r *http.Request, q tokenRequest) (tokenResponse, error) {
	if q.who.scope != nil {
		return tokenResponse{}, fmt.Errorf("%w: a token does not prolong itself; log in, or use the refresh token", errGrant)
	}
	access := parseScopes(q.scopes)
	now := a.cfg.Now()
	raw := q.shown // return a cluster's token unchanged, so that the cluster controls when it ends
	if q.who.Method != MethodKubernetes {
		c := a.claimsFor(q.who, useAccess, r.Host, tokenLife)
		c.Access = granted(r.Context(), q.who, access)
		c.DeniedPush = deniedPushes(access, c.Access)
		access = c.Access
		var err error
		if raw, err = a.signClaims(q.who, c); err != nil {
			return tokenResponse{}, err
		}
	}
	t := tokenResponse{
		Token: raw, AccessToken: raw, RefreshToken: q.refresh,
		ExpiresIn: int(q.who.life(now, tokenLife).Seconds()), IssuedAt: now.UTC().Format(time.RFC3339),
	}
	if q.oauth {
		t.Scope = scopesString(access)
	}
	// A refresh token lives long, so issue one only if a change of the secret revokes it.
	var err error
	if q.offline && q.refresh == "" && q.who.bound != "" {
		t.RefreshToken, err = a.issueRefresh(q, r.Host)
	}
	return t, err
}

// refuse writes the response for err. The body has two formats, because OAuth2 clients read the field error, and other
// clients read the status and the field errors.
func (a *Authority) refuse(w http.ResponseWriter, r *http.Request, err error) {
	status := http.StatusInternalServerError
	code := "UNKNOWN"
	word := "server_error"
	message := "internal error; see the registry's log"
	var limit *LimitError
	switch {
	case errors.As(err, &limit):
		status = http.StatusTooManyRequests
		code = "TOOMANYREQUESTS"
		word = "slow_down"
		message = limit.Error()
		w.Header().Set("Retry-After", strconv.Itoa(limit.Seconds()))
	case errors.Is(err, ErrBadCredentials):
		status = http.StatusUnauthorized
		code = "UNAUTHORIZED"
		word = "invalid_grant"
		message = cmp.Or(Told(err), Advice(r), "wrong user name or password, or the token has expired")
		w.Header().Set("WWW-Authenticate", Basic)
	case errors.Is(err, ErrUnavailable):
		status = http.StatusServiceUnavailable
		code = "UNAVAILABLE"
		word = "temporarily_unavailable"
		message = Sentence(err)
		w.Header().Set("Retry-After", retryAfter)
		a.warnLimited(r.Context(), "login not checked", err)
	case r.Context().Err() != nil: // the client has stopped waiting
		return
	case errors.Is(err, errGrant):
		status = http.StatusBadRequest
		code = "UNSUPPORTED"
		word = "invalid_request"
		message = err.Error()
	default:
		a.cfg.Log.ErrorContext(r.Context(), "token request failed", "err", err)
	}
	writeJSON(w, status, map[string]any{
		"error": word, "error_description": message,
		"errors": []map[string]string{{"code": code, "message": message}},
	})
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client is gone
}
