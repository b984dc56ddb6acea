//go:build cluster && upgrades

package cluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// TestUpgradesWithholdOnlyThePrivateImages upgrades three nodes from 1.11, rolls back, and upgrades again.
func TestUpgradesWithholdOnlyThePrivateImages(t *testing.T) {
	from, to := older(t), present(t)
	far := skerry.Start(t, skerry.Options{Plain: true})
	repos := []string{"library/debian", "turned/before", "turned/after", "secret/first", "secret/mixed", "secret/new"}
	for _, repo := range repos {
		if err := far.Push(repo, "1", []byte(repo)); err != nil {
			t.Fatal(err)
		}
	}
	role := func(s *skerry.Server, verb, on string) {
		command(t, s, "role", verb, "system:image-puller", "--group", "system:unauthenticated", "--on", on)
	}
	for _, repo := range repos[:3] {
		role(far, "grant", repo)
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte(far.Password), 0o600); err != nil {
		t.Fatal(err)
	}

	c := newLocalClusterOf(t, from.path, 3)
	command(t, c.nodes[0], "upstream", "create", "far", "--registry", far.Addr, "--plain-http",
		"--upstream-username", far.User, "--upstream-password-file", password)
	role(c.nodes[0], "grant", "far")
	fetch := func(n *skerry.Server, repo string) { command(t, n, "import", far.Addr+"/"+repo+":1") }
	withheld := []string{"secret/first"}
	run := func(r release, nodes ...*skerry.Server) {
		for _, n := range nodes {
			n.Stop()
			n.Options.Binary = r.path
			n.Restart()
			c.wantAnonymous(http.StatusOK, c.nodes, "library/debian")
			c.wantAnonymous(http.StatusUnauthorized, c.nodes, withheld...)
		}
	}

	fetch(c.nodes[0], "secret/first")
	c.wantAnonymous(http.StatusOK, c.nodes, "library/debian", "turned/before")
	role(far, "revoke", "turned/before")

	run(to, c.nodes[0])
	fetch(c.nodes[0], "secret/mixed")
	withheld = append(withheld, "secret/mixed")
	run(to, c.nodes[1:]...)
	c.wantAnonymous(http.StatusUnauthorized, c.nodes, "turned/before")

	fetch(c.nodes[1], "secret/new")
	withheld = append(withheld, "secret/new", "turned/before")
	run(from, c.nodes...)
	run(to, c.nodes...)

	c.wantAnonymous(http.StatusOK, c.nodes, "turned/after")
	role(far, "revoke", "turned/after")
	run(to, c.nodes...)
	c.wantAnonymous(http.StatusOK, c.nodes, "turned/after")
}

// wantAnonymous waits until the nodes answer anonymous pulls from repositories of the cache far with a status.
func (l *localCluster) wantAnonymous(status int, nodes []*skerry.Server, repos ...string) {
	l.t.Helper()
	for _, n := range nodes {
		for _, repo := range repos {
			await.Within(patience).Success(l.t, "a pull of "+repo, func() error {
				r, err := http.NewRequestWithContext(l.t.Context(), http.MethodGet, n.URL+"/v2/far/"+repo+"/manifests/1", nil)
				if err != nil {
					return err
				}
				response, err := n.Client().Do(r)
				if err != nil {
					return err
				}
				defer response.Body.Close()
				if response.StatusCode != status {
					return fmt.Errorf("status %d, want %d", response.StatusCode, status)
				}
				return nil
			})
		}
	}
}
