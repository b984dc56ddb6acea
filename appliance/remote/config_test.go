package remote_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

// helper stands for a credential helper that has the login ann:secret for a.example and a token for b.example.
const helper = `#!/bin/sh
read -r server
case $server in
a.example) echo '{"ServerURL": "a.example", "Username": "ann", "Secret": "secret"}' ;;
b.example) echo '{"ServerURL": "b.example", "Username": "<token>", "Secret": "refresh"}' ;;
c.example) echo 'the keys are locked'; exit 1 ;;
*) echo 'credentials not found in native keychain'; exit 1 ;;
esac
`

// Each way in which docker and podman store a login works for its registry, even if the logins for other registries are
// damaged.
func TestLoginsOfDockersConfig(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "docker-credential-site"), []byte(helper), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	damaged := `"auth": "` + base64.StdEncoding.EncodeToString([]byte("no colon")) + `"`
	for name, c := range map[string]struct {
		host, config string
		shown        string // the login that opened the registry
		err          string // a part of the error
	}{
		"store": {
			host: "a.example", config: `{"auths": {"a.example": {}}, "credsStore": "site"}`, shown: "ann:secret",
		},
		"store alone":       {host: "a.example", config: `{"credsStore": "site"}`, shown: "ann:secret"},
		"helper":            {host: "a.example", config: `{"credHelpers": {"a.example": "site"}}`, shown: "ann:secret"},
		"helper with token": {host: "b.example", config: `{"credHelpers": {"b.example": "site"}}`, shown: "refresh"},
		"token": {
			host: "a.example", shown: "refresh",
			config: `{"auths": {"a.example": {"auth": "YW5uOg==", "identitytoken": "refresh"}}}`,
		},
		"beside a damaged one": {
			host: "a.example", shown: "ann:x",
			config: `{"auths": {"a.example": {"auth": "YW5uOng="}, "b.example": {` + damaged + `}, "c.example": 5}}`,
		},
		"beside a missing helper": {
			host: "a.example", config: `{"auths": {"a.example": {"auth": "YW5uOng="}}, "credsStore": "none"}`, shown: "ann:x",
		},
		"damaged": {
			host: "a.example", config: `{"auths": {"a.example": {` + damaged + `}}}`,
			err: "credentials for a.example in config.json cannot be used",
		},
		"missing helper": {
			host: "a.example", config: `{"credHelpers": {"a.example": "none"}}`, err: "docker-credential-none",
		},
		"locked":  {host: "c.example", config: `{"credsStore": "site"}`, err: "the keys are locked"},
		"unknown": {host: "d.example", config: `{"credsStore": "site"}`, err: "401"},
	} {
		t.Run(name, func(t *testing.T) {
			logins, err := remote.ReadConfig("config.json", []byte(c.config))
			if err != nil {
				t.Fatal(err)
			}
			var shown string
			network := roundTripper(func(r *http.Request) *http.Response {
				answer := httptest.NewRecorder()
				switch {
				case r.URL.Path == "/token":
					if user, password, ok := r.BasicAuth(); ok {
						shown = user + ":" + password
					} else if r.Method == http.MethodPost {
						_ = r.ParseForm()
						shown = r.PostForm.Get("refresh_token")
					} else {
						answer.WriteHeader(http.StatusUnauthorized)
						break
					}
					_, _ = answer.WriteString(`{"token": "t", "access_token": "t"}`)
				case r.Header.Get("Authorization") != "Bearer t":
					answer.Header().Set("WWW-Authenticate", `Bearer realm="https://`+c.host+`/token",service="s"`)
					answer.WriteHeader(http.StatusUnauthorized)
				default:
					_, _ = answer.WriteString(`{"schemaVersion": 2}`)
				}
				return answer.Result()
			})
			client := newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) { return network, nil })
			_, _, err = client.Tagged(t.Context(), remote.Repository{Name: c.host + "/team/app", Logins: logins}, "v1")
			if shown != c.shown || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("shown %q, want %q; error %v, want %q", shown, c.shown, err, c.err)
			}
		})
	}
}
