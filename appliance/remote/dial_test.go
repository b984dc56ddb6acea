package remote_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

// Clients must not see the answer of a server that is not a registry, because only this machine may be able to reach
// it.
func TestClientsAreNotToldWhatOthersSay(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{
		"token": func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"password": "hidden"}`) },
		"error": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "hidden", http.StatusTeapot) },
	} {
		t.Run(name, func(t *testing.T) {
			realm := httptest.NewServer(answer)
			defer realm.Close()
			u, c := newUpstream(t, false), newClient(t)
			manifest, _ := u.push([]byte("content"))
			u.answer(func(w http.ResponseWriter, _ *http.Request) bool {
				at := strings.Replace(realm.URL, "127.0.0.1", "localhost", 1)
				w.Header().Set("WWW-Authenticate", `Bearer realm="`+at+`",service="s"`)
				w.WriteHeader(http.StatusUnauthorized)
				return true
			})
			_, _, err := c.Manifest(t.Context(), u.repository(), manifest)
			if err == nil || strings.Contains(err.Error(), "hidden") {
				t.Errorf("got %v", err)
			}
		})
	}
}

// On bare metal the token service of a registry is on another port, and both may have addresses instead of names.
func TestATokenServiceMayBeBesideItsRegistry(t *testing.T) {
	for _, way := range []string{"at once", "redirected"} {
		var realm *httptest.Server
		realm = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if user, _, _ := r.BasicAuth(); user != "alice" {
				w.WriteHeader(http.StatusForbidden)
			} else if way == "redirected" && r.URL.Path == "/token" {
				http.Redirect(w, r, realm.URL+"/token/", http.StatusFound)
			} else {
				_, _ = io.WriteString(w, `{"token": "t"}`)
			}
		}))
		defer realm.Close()
		network := remote.NewNetwork()
		c := newClientOver(t, func(host string, _, sent bool) (http.RoundTripper, error) {
			if !sent {
				host = ""
			}
			return network.Over(&http.Transport{DisableKeepAlives: true}, host), nil
		})
		u := newUpstream(t, false)
		manifest, _ := u.push([]byte("content"))
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Authorization") == "Bearer t" {
				return false
			}
			w.Header().Set("WWW-Authenticate", `Bearer realm="`+realm.URL+`/token",service="s"`)
			w.WriteHeader(http.StatusUnauthorized)
			return true
		})
		if _, _, err := c.Manifest(t.Context(), u.repository(login(t, u.host, "alice", password)), manifest); err != nil {
			t.Errorf("%s: %v", way, err)
		}
	}
}

// A registry behind a proxy may not know that it is reached without TLS. It names its own address with https.
func TestARegistryMayNameItselfByAnotherScheme(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	manifest, _ := u.push([]byte("content"))
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.URL.Path == "/token":
			_, _ = io.WriteString(w, `{"token": "t"}`)
		case r.Header.Get("Authorization") != "Bearer t":
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://`+u.host+`/token",service="s"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			return false
		}
		return true
	})
	if _, _, err := c.Manifest(t.Context(), u.repository(), manifest); err != nil {
		t.Error(err)
	}
}
