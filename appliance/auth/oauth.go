package auth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// The keys of the servers in [Authority.SignInServers].
const (
	serverOIDC      = "oidc"
	serverOpenShift = "openshift"
)

// A SignInServer is another server at which people sign in to this registry with their browser.
type SignInServer struct {
	Key  string // in addresses
	Name string // for people
}

// SignInServers returns the servers at which people can sign in now.
func (a *Authority) SignInServers() (all []SignInServer) {
	if o := a.cfg.OIDC; o != nil {
		issuer, _ := url.Parse(o.cfg.Issuer) // NewOIDC has parsed it before
		all = append(all, SignInServer{serverOIDC, issuer.Host})
	}
	if k := a.cfg.Kubernetes; k != nil && k.HasSignIn() {
		all = append(all, SignInServer{serverOpenShift, "OpenShift"})
	}
	return all
}

// An OAuthClient is this registry as a client of an OAuth server.
type OAuthClient struct {
	ID, Secret        string // Secret may be empty
	AuthURL, TokenURL string
	Scopes            []string
	HTTP              *http.Client // trusts the certificate of the server
	// SecretInForm sends the secret in the form of the request, and not in its header.
	SecretInForm bool
}

// client returns this registry as a client of a server. If the server does not answer, the error is [ErrUnavailable].
func (a *Authority) client(ctx context.Context, server string) (c OAuthClient, err error) {
	switch {
	case !slices.ContainsFunc(a.SignInServers(), func(s SignInServer) bool { return s.Key == server }):
		return c, meta.ErrNotFound
	case server == serverOIDC:
		return a.cfg.OIDC.client(ctx)
	}
	return a.cfg.Kubernetes.SignInClient(ctx)
}

// config returns the client for the library. The server sends the browser back to the URL back.
func (c OAuthClient) config(back string) *oauth2.Config {
	o := &oauth2.Config{
		ClientID: c.ID, ClientSecret: c.Secret, RedirectURL: back, Scopes: c.Scopes,
		Endpoint: oauth2.Endpoint{AuthURL: c.AuthURL, TokenURL: c.TokenURL},
	}
	if c.Secret == "" || c.SecretInForm { // otherwise the library finds out what the server accepts
		o.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return o
}

// exchange returns the token for the code in the answer of the server. Its error is [ErrRefused] or [ErrUnavailable].
func (c OAuthClient) exchange(ctx context.Context, t attemptAtServer, code string) (*oauth2.Token, error) {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	token, err := c.config(t.Back).Exchange(
		context.WithValue(ctx, oauth2.HTTPClient, c.HTTP), code, oauth2.VerifierOption(t.Verifier))
	var answer *oauth2.RetrieveError
	switch {
	case errors.As(err, &answer) && answer.Response.StatusCode < http.StatusInternalServerError:
		// The rest of the answer can repeat the secret of this registry.
		return nil, fmt.Errorf("%w: %s answers %s, %.100q", ErrRefused, c.TokenURL, answer.Response.Status, answer.ErrorCode)
	case answer != nil:
		err = fmt.Errorf("%s answers %s", c.TokenURL, answer.Response.Status)
		fallthrough
	case err != nil:
		return nil, &UnavailableError{Err: err, Sentence: c.TokenURL + " does not answer; try again"}
	}
	return token, nil
}

// client returns this registry as a client of the issuer, for people who sign in with a browser.
func (o *OIDC) client(ctx context.Context) (c OAuthClient, err error) {
	if o.keys.Load() == nil {
		_, _ = o.refetch(ctx) // the next line sees whether it has worked
	}
	keys := o.keys.Load()
	if keys == nil {
		return c, &UnavailableError{
			Err:      fmt.Errorf("the address for signing in at %s is not known yet", o.cfg.Issuer),
			Sentence: "the OIDC issuer " + o.cfg.Issuer + " does not answer; try again",
		}
	}
	c = keys.browser
	if c.AuthURL == "" || c.TokenURL == "" {
		return c, fmt.Errorf("the OIDC issuer %s has no address for signing in with a browser", o.cfg.Issuer)
	}
	if o.cfg.SecretFile != "" {
		secret, err := plain.ReadFile(o.cfg.SecretFile) // each time, because it may be replaced
		if err != nil {
			return c, fmt.Errorf("read the secret for the OIDC issuer: %w", err)
		}
		c.Secret = strings.TrimSpace(string(secret))
	}
	return c, nil
}

// scopesOf returns what to ask an issuer for: the claims that may name the user and the groups. Some issuers refuse
// scopes that they do not know.
func scopesOf(supported []string) []string {
	scopes := []string{oidc.ScopeOpenID}
	for _, scope := range []string{"profile", "email", "groups"} {
		if slices.Contains(supported, scope) {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}
