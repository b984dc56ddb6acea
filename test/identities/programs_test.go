//go:build identities

package identities

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/test/skerry"
)

// address is the registry in the manual.
const address = "registry.example:5000"

func TestTheManualsJobsLogIn(t *testing.T) {
	s, github, gitlab := startForCI(t)
	runner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer job" {
			_ = json.NewEncoder(w).Encode(claims{"value": github(claims{"aud": r.FormValue("audience")})})
		}
	}))
	defer runner.Close()
	var jobs struct {
		Steps  []struct{ Run string }
		Script []string
		Tokens map[string]claims `json:"id_tokens"`
	}
	must(t, yaml.Unmarshal([]byte(example(t, "steps:")+"\n"+example(t, "script:")), &jobs))
	for _, script := range []string{jobs.Steps[0].Run, jobs.Script[0]} {
		job := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(script, address, s.Addr))
		job.Env = append(os.Environ(), "SSL_CERT_FILE="+s.CA, "REGISTRY_AUTH_FILE="+filepath.Join(t.TempDir(), "auth.json"),
			"ACTIONS_ID_TOKEN_REQUEST_URL="+runner.URL+"/?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=job",
			"REGISTRY_TOKEN="+gitlab(jobs.Tokens["REGISTRY_TOKEN"]))
		if out, err := job.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	}
}

// startDex starts Dex with the manual's client, configures it in s, and returns its certificate.
func startDex(t *testing.T, s *skerry.Server) []byte {
	t.Helper()
	dir := t.TempDir()
	dex := exec.CommandContext(t.Context(), "dex", os.Getenv("DEX_WEB"), filepath.Join(dir, "ca.crt"))
	dex.Stdin = strings.NewReader(strings.ReplaceAll(example(t, "staticClients:"), address, s.Addr))
	dex.Stderr = t.Output()
	out, err := dex.StdoutPipe()
	must(t, err)
	must(t, dex.Start())
	t.Cleanup(func() { _ = dex.Wait() })
	var url string
	_, err = fmt.Fscan(out, &url)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "dex.secret"), []byte("CLIENT-SECRET\n"), 0o600))
	configure(t, s, dir, "dex", url)
	ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	must(t, err)
	return ca
}

func TestPeopleSignInAtDexWhileJobsPush(t *testing.T) {
	s, github, _ := startForCI(t)
	ca := startDex(t, s)
	s.Stop()
	s.Restart()
	s.Await("a push of a job", func() error { return push(s, github(nil), "team/app") })

	trusted := s.TLS()
	trusted.RootCAs.AppendCertsFromPEM(ca)
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: trusted}}
	shows := func(path, text string) error {
		resp, err := browser.Get(s.URL + path)
		must(t, err)
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		must(t, err)
		if resp.StatusCode != http.StatusOK || !strings.Contains(string(page), text) {
			return fmt.Errorf("%s: %s, want %q in\n%s", path, resp.Status, text, page)
		}
		return nil
	}
	must(t, shows("/console/signin", `href="/console/signin/oidc/dex?`))
	s.Await("the sign-in", func() error { return shows("/console/signin/oidc/dex", "oidc/dex:kilgore@kilgore.trout") })
	must(t, shows("/console/tokens/", "Create a token"))
	if shows("/console/images/team/app", "team/app") == nil {
		t.Error("the user sees a repository without a role")
	}
	grant(t, s, "dex")
	must(t, shows("/console/images/team/app", "team/app"))
}
