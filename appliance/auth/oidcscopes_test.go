package auth_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/auth"
)

func issuerWithScopes(t *testing.T, supported string) *issuer {
	t.Helper()
	i := &issuer{t: t, signers: map[string]jose.Signer{}}
	i.rotate("one", jose.ES256)
	i.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			i.ServeHTTP(w, r)
			return
		}
		i.asked.Add(1)
		at := "https://" + r.Host
		found := map[string]any{
			"issuer": at, "jwks_uri": at + "/keys", "authorization_endpoint": at + "/a", "token_endpoint": at + "/t",
		}
		if supported != "" {
			found["scopes_supported"] = strings.Fields(supported)
		}
		_ = json.NewEncoder(w).Encode(found)
	}))
	t.Cleanup(i.Close)
	return i
}

// acceptedScopes plays an issuer that rejects all but some scopes. It returns "" if the registry gives up.
func (w *world) acceptedScopes(allowed string) string {
	w.t.Helper()
	address, sealed, err := w.BeginSignIn(w.t.Context(), "oidc", "https://"+host+"/back", "/there")
	w.must(err)
	for range 8 { // browsers follow 20 redirects
		at, err := url.Parse(address)
		w.must(err)
		scopes := at.Query().Get("scope")
		if !slices.ContainsFunc(strings.Fields(scopes), func(s string) bool { return !strings.Contains(allowed, s) }) {
			return scopes
		}
		callback := request("")
		callback.URL.RawQuery = "error=invalid_scope&state=" + at.Query().Get("state")
		_, to, err := w.FinishSignIn(callback, "oidc", sealed)
		if errors.Is(err, auth.ErrScopes) {
			return ""
		}
		retry, ok := errors.AsType[*auth.RetryError](err)
		if !ok || to != "/there" {
			w.t.Fatalf("got %q, %v", to, err)
		}
		address, sealed = retry.Address, retry.Sealed
	}
	return "too many redirects"
}

func TestSignInRequestsTheScopesThatTheClientNeedsAndHas(t *testing.T) {
	const all, standard = "openid profile email groups", "openid profile email"
	for _, c := range []struct{ supported, allowed, claim, want string }{
		{"", all, "groups", standard},
		{"groups email phone", all, "groups", "openid email groups"},
		{"openid", all, "groups", "openid"},
		{all, all, "", standard},
		{all, all, "realm_access.roles", standard},
		{all, all, "teams", all},
		{all, standard, "groups", standard},
		{all, "openid email groups", "groups", "openid email groups"},
		{all, "openid", "groups", "openid"},
		{all, "", "groups", ""},
	} {
		w := issuerWithScopes(t, c.supported).trusting(true, func(cfg *auth.OIDCConfig) { cfg.GroupsClaim = c.claim })
		if got := w.acceptedScopes(c.allowed); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
