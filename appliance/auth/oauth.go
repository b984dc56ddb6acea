package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"golang.org/x/oauth2"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// The kinds of the servers in [Authority.SignInServers].
const (
	serverOIDC      = "oidc"
	serverOpenShift = "openshift"
)

// A SignInServer is another server at which people sign in to this registry with their browser.
type SignInServer struct {
	Kind string
	Key  string // identifies the server in URLs
	Name string // shown to users
}

// SignInServers returns the servers at which people can sign in now.
func (a *Authority) SignInServers() (all []SignInServer) {
	for _, o := range a.cfg.OIDC {
		if o.cfg.Name == "" || o.cfg.Console {
			issuer, _ := url.Parse(o.cfg.Issuer) // NewOIDC has parsed it before
			all = append(all, SignInServer{serverOIDC, o.cfg.key(), cmp.Or(o.cfg.Name, issuer.Host)})
		}
	}
	if k := a.cfg.Kubernetes; k != nil && k.HasSignIn() {
		all = append(all, SignInServer{serverOpenShift, serverOpenShift, "OpenShift"})
	}
	return all
}

// An OAuthClient is the configuration of this registry as a client of an OAuth server.
type OAuthClient struct {
	ID, Secret        string // Secret may be empty
	AuthURL, TokenURL string
	Scopes            []string
	HTTP              *http.Client // trusts the certificate of the server
	// SecretInForm sends the secret in the form of the request, and not in its header.
	SecretInForm bool
}

// client returns the OAuthClient for a sign-in server. It returns [meta.ErrNotFound] for an unknown key, and
// [ErrUnavailable] if the server does not answer.
func (a *Authority) client(ctx context.Context, server string) (c OAuthClient, err error) {
	switch {
	case !slices.ContainsFunc(a.SignInServers(), func(s SignInServer) bool { return s.Key == server }):
		return c, meta.ErrNotFound
	case server == serverOpenShift:
		return a.cfg.Kubernetes.SignInClient(ctx)
	}
	return a.cfg.OIDC.byKey(server).client(ctx)
}

// config converts c for package oauth2. back is the URL to which the server redirects the browser.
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

// exchange exchanges an authorization code for a token. It returns [ErrRefused] if the server refuses the code, and
// [ErrUnavailable] if the server fails or does not answer.
func (c OAuthClient) exchange(ctx context.Context, t externalSignIn, code string) (*oauth2.Token, error) {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	token, err := c.config(t.Back).Exchange(
		context.WithValue(ctx, oauth2.HTTPClient, c.HTTP), code, oauth2.VerifierOption(t.Verifier))
	var answer *oauth2.RetrieveError
	switch {
	case errors.As(err, &answer) && answer.Response.StatusCode < http.StatusInternalServerError:
		// Leave out the rest of the answer, because it may repeat the client secret of this registry.
		return nil, fmt.Errorf("%w: %s returned %s, %.100q", ErrRefused, c.TokenURL, answer.Response.Status, answer.ErrorCode)
	case answer != nil:
		err = fmt.Errorf("%s returned %s", c.TokenURL, answer.Response.Status)
		fallthrough
	case err != nil:
		return nil, &UnavailableError{Err: err, Sentence: c.TokenURL + " does not respond; try again"}
	}
	return token, nil
}

// client returns the OAuthClient with which users sign in at the issuer with a browser.
func (o *OIDC) client(ctx context.Context) (c OAuthClient, err error) {
	if o.keys.Load() == nil {
		_, _ = o.refetch(ctx) // after a failure, the keys are still nil
	}
	keys := o.keys.Load()
	if keys == nil {
		return c, &UnavailableError{
			Err:      fmt.Errorf("the address for signing in at %s is not known yet", o.cfg.Issuer),
			Sentence: "the OIDC issuer " + o.cfg.Issuer + " does not respond; try again",
		}
	}
	c = keys.browser
	if c.AuthURL == "" || c.TokenURL == "" {
		return c, fmt.Errorf("the OIDC issuer %s has no address for signing in with a browser", o.cfg.Issuer)
	}
	if o.cfg.SecretFile != "" {
		secret, err := plain.ReadFile(o.cfg.SecretFile) // read each time, because the file may be replaced
		if err != nil {
			return c, fmt.Errorf("read the secret for the OIDC issuer: %w", err)
		}
		c.Secret = plain.Secret(secret)
	}
	return c, nil
}
