package identities

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"skerry.dev/skerry/test/kubelet/machine"
	"skerry.dev/skerry/test/skerry"
)

type claims = map[string]any

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// example returns the block of the manual that contains text.
func example(t *testing.T, text string) string {
	t.Helper()
	return machine.Manual(t, "oidc.md", text)
}

// configure gives the manual's file for an issuer to the next start of s, with another URL. dir must have ca.crt.
func configure(t *testing.T, s *skerry.Server, dir, name, url string) {
	t.Helper()
	text := regexp.MustCompile(`https://\S+`).ReplaceAllString(example(t, "name: "+name), url) + "\nca: ca.crt\n"
	file := filepath.Join(dir, name+".yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	s.Options.Args = append(s.Options.Args, "--oidc-issuer-files", file)
}

// grant runs the manual's command that grants a role to a group of an issuer.
func grant(t *testing.T, s *skerry.Server, name string) {
	t.Helper()
	s.Must(append(strings.Fields(example(t, "--group oidc/"+name))[1:], "--data", s.Options.Data)...)
}

// An issuer returns the token of a job, in which some claims are changed.
type issuer func(change claims) string

// mockIssuer starts an issuer for one job, and configures it in s.
func mockIssuer(t *testing.T, s *skerry.Server, name string, job claims) issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	must(t, err)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		self := "https://" + r.Host // one document serves for the discovery and as the key set
		keys := []jose.JSONWebKey{{Key: key.Public()}}
		_ = json.NewEncoder(w).Encode(claims{"issuer": self, "jwks_uri": self, "keys": keys})
	}))
	t.Cleanup(server.Close)
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must(t, os.WriteFile(filepath.Join(dir, "ca.crt"), ca, 0o600))
	configure(t, s, dir, name, server.URL)
	return func(change claims) string {
		all := claims{"iss": server.URL, "aud": "registry.example", "exp": time.Now().Add(time.Hour).Unix()}
		maps.Copy(all, job)
		maps.Copy(all, change)
		token, err := jwt.Signed(signer).Claims(all).Serialize()
		must(t, err)
		return token
	}
}

// startForCI starts a registry with the examples for GitHub and GitLab, and waits until a job of each has pushed.
func startForCI(t *testing.T) (s *skerry.Server, github, gitlab issuer) {
	t.Helper()
	s = skerry.New(t, skerry.Options{})
	github = mockIssuer(t, s, "github", claims{
		"sub": "repo:example/app:ref:refs/heads/main", "repository": "example/app", "repository_owner_id": "4711",
	})
	gitlab = mockIssuer(t, s, "gitlab", claims{
		"sub": "project_path:example/web:ref_type:branch:ref:main", "project_path": "example/web",
		"namespace_id": "4711", "ref_protected": "true",
	})
	s.Restart()
	grant(t, s, "github")
	grant(t, s, "gitlab")
	s.Await("a push of each job", func() error {
		return errors.Join(push(s, github(nil), "team/app"), push(s, gitlab(nil), "team/web"))
	})
	return s, github, gitlab
}

func push(s *skerry.Server, token, repository string) error {
	client := *s
	client.User, client.Password = "ci", token
	return client.Push(repository, "1", []byte("layer"))
}

func TestOnlyTheManualsJobsPush(t *testing.T) {
	s, github, gitlab := startForCI(t)
	for _, c := range []struct {
		by     issuer
		change claims
		to     string
		want   int
	}{
		{github, claims{"repository_owner_id": "1"}, "team/app", http.StatusUnauthorized},
		{github, claims{"aud": "https://github.com/example"}, "team/app", http.StatusUnauthorized},
		{github, claims{"repository": "example/web"}, "team/web", http.StatusForbidden},
		{gitlab, claims{"namespace_id": "1"}, "team/web", http.StatusUnauthorized},
		{gitlab, claims{"ref_protected": "false"}, "team/web", http.StatusUnauthorized},
		{gitlab, claims{"project_path": "example/app"}, "team/app", http.StatusForbidden},
	} {
		err := push(s, c.by(c.change), c.to)
		if got, is := errors.AsType[*skerry.StatusError](err); !is || got.Status != c.want {
			t.Errorf("%v: got %v, want %d", c.change, err, c.want)
		}
	}
}
