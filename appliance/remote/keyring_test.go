package remote_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

func TestWhichLoginsAreMeantForARepository(t *testing.T) {
	for _, c := range []struct {
		key, host, repository string
		fits                  bool
	}{
		{"quay.io", "quay.io", "team/app", true},
		{"https://quay.io/v2/", "quay.io", "team/app", true},
		{"quay.io/team", "quay.io", "team/app", true},
		{"quay.io/team/app", "quay.io", "team/app", true},
		{"quay.io/tea", "quay.io", "team/app", false},
		{"quay.io:443", "quay.io", "team/app", true},
		{"registry.example:5000", "registry.example:5000", "team/app", true},
		{"registry.example", "registry.example:5000", "team/app", false},
		{"*.example", "registry.example", "team/app", true},
		{"*.example", "a.b.example", "team/app", false},
		{"https://index.docker.io/v1/", "index.docker.io", "library/nginx", true},
		{"docker.io", "index.docker.io", "library/nginx", true},
		{"docker.io", "registry-1.docker.io", "library/nginx", true},
	} {
		if got := len(login(t, c.key, "u", "p").Of(c.host, c.repository)) == 1; got != c.fits {
			t.Errorf("%s for %s/%s: %t", c.key, c.host, c.repository, got)
		}
	}
}

func TestABrokenLoginDoesNotSpoilOthers(t *testing.T) {
	k, err := remote.ReadKeyring(map[string][]byte{
		".dockercfg": []byte(`{"a.example": {"auth": "no base64"}, "b.example": {"username": "u", "password": "p"}}`),
	})
	if err == nil || len(k.Of("b.example", "x")) != 1 || len(k.Of("a.example", "x")) != 0 {
		t.Errorf("%d logins (%v)", len(k), err)
	}
}

// A roundTripper is a fake network.
type roundTripper func(*http.Request) *http.Response

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

func TestARegistrySendsItsLoginNoFurtherThanItsDomain(t *testing.T) {
	for _, c := range []struct {
		registry, realm string
		shown           bool
	}{
		{"index.docker.io", "auth.docker.io", true},
		{"registry.example.com:5050", "gitlab.example.com", true},
		{"registry:5000", "registry:5001", true},
		{"registry.example.com", "example.com.evil.net", false},
		{"one.co.uk", "other.co.uk", false},
		{"registry:5000", "auth:5000", false},
		{"registry.lan:5000", "auth.lan", true},
		{"registry.home.arpa", "auth.home.arpa", true},
		{"registry.factory.internal", "auth.factory.internal", true},
		{"registry.one.internal", "auth.other.internal", false},
		{"registry.com", "auth.com", false},
		{"192.0.2.1:5000", "registry.example.com", false},
	} {
		shown := false
		network := roundTripper(func(r *http.Request) *http.Response {
			answer := httptest.NewRecorder()
			switch _, _, login := r.BasicAuth(); {
			case r.URL.Host == c.realm && r.URL.Path == "/token":
				shown = shown || login
				_, _ = answer.WriteString(`{"token": "t"}`)
			case r.Header.Get("Authorization") != "Bearer t":
				answer.Header().Set("WWW-Authenticate", `Bearer realm="https://`+c.realm+`/token",service="s"`)
				answer.WriteHeader(http.StatusUnauthorized)
			default:
				_, _ = answer.WriteString(`{"schemaVersion": 2}`)
			}
			return answer.Result()
		})
		client := newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) { return network, nil })
		from := remote.Repository{Name: c.registry + "/team/app", Logins: login(t, c.registry, "u", "p")}
		if _, _, err := client.Tagged(t.Context(), from, "v1"); err != nil || shown != c.shown {
			t.Errorf("%s names %s for tokens, which was shown the login: %t (%v)", c.registry, c.realm, shown, err)
		}
	}
}

// Registries such as Scaleway's have their token service in another domain. The error has the line that allows it, and
// says where to paste it.
func TestAWithheldLoginComesWithItsRemedy(t *testing.T) {
	const entry = `"rg.scw.example": {"username": "u", "password": "p"}`
	bin := t.TempDir()
	program := []byte("#!/bin/sh\necho '{\"ServerURL\": \"x\", \"Username\": \"u\", \"Secret\": \"p\"}'\n")
	if err := os.WriteFile(filepath.Join(bin, "docker-credential-rg"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	network := roundTripper(func(r *http.Request) *http.Response {
		answer := httptest.NewRecorder()
		switch _, _, login := r.BasicAuth(); {
		case r.URL.Host == "api.scaleway.test" && login:
			_, _ = answer.WriteString(`{"token": "t"}`)
		case r.URL.Host == "api.scaleway.test":
			answer.WriteHeader(http.StatusUnauthorized)
		case r.Header.Get("Authorization") != "Bearer t":
			answer.Header().Set("WWW-Authenticate", `Bearer realm="https://api.scaleway.test/token",service="s"`)
			answer.WriteHeader(http.StatusUnauthorized)
		default:
			_, _ = answer.WriteString(`{"schemaVersion": 2}`)
		}
		return answer.Result()
	})
	file := func(name string) func(string) (remote.Keyring, error) {
		return func(text string) (remote.Keyring, error) { return remote.ReadConfig(name, []byte(text)) }
	}
	secret := func(key string) func(string) (remote.Keyring, error) {
		return func(text string) (remote.Keyring, error) {
			k, err := remote.ReadKeyring(map[string][]byte{key: []byte(text)})
			return k.In("Secret pull"), err
		}
	}
	for name, c := range map[string]struct {
		text string
		read func(string) (remote.Keyring, error)
		at   string // where the error says that the line goes
	}{
		"file":         {`{"auths": {` + entry + `}}`, file("/root/auth.json"), `"auths": { in /root/auth.json`},
		"older file":   {`{` + entry + `}`, file("/root/.dockercfg"), `{ in /root/.dockercfg`},
		"helper":       {`{"credHelpers": {"rg.scw.example": "rg"}}`, file("/root/config.json"), `{ in /root/config.json`},
		"secret":       {`{"auths": {` + entry + `}}`, secret(".dockerconfigjson"), `"auths": { in Secret pull`},
		"older secret": {`{` + entry + `}`, secret(".dockercfg"), `{ in Secret pull`},
	} {
		ask := func(text string) error {
			t.Helper()
			logins, err := c.read(text)
			if err != nil {
				t.Fatalf("%s: %v in %s", name, err, text)
			}
			client := newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) { return network, nil })
			_, _, err = client.Tagged(t.Context(), remote.Repository{Name: "rg.scw.example/team/app", Logins: logins}, "v1")
			return err
		}
		err := ask(c.text)
		if err == nil {
			t.Errorf("%s: the login was shown", name)
			continue
		}
		said := strings.Split(err.Error(), "`")
		if len(said) != 5 || said[3]+said[4] != c.at {
			t.Errorf("%s: %v, want a line for %s", name, err, c.at)
			continue
		}
		if err := ask(strings.Replace(c.text, said[3], said[3]+said[1], 1)); err != nil {
			t.Errorf("%s: with the line: %v", name, err)
		}
	}
}
