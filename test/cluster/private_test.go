//go:build cluster && upgrades

package cluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// TestUpgradesKeepThePrivateImagesThatWereOpen upgrades three nodes from 1.10, rolls back, and upgrades again.
func TestUpgradesKeepThePrivateImagesThatWereOpen(t *testing.T) {
	from, to := older(t), present(t)
	far := skerry.Start(t, skerry.Options{Plain: true})
	for _, repo := range []string{"library/debian", "secret/first", "secret/mixed", "secret/rollback", "secret/new"} {
		if err := far.Push(repo, "1", []byte(repo)); err != nil {
			t.Fatal(err)
		}
	}
	everybody := []string{"role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on"}
	command(t, far, append(everybody, "library")...)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte(far.Password), 0o600); err != nil {
		t.Fatal(err)
	}

	c := newLocalClusterOf(t, from.path, 3)
	command(t, c.nodes[0], "upstream", "create", "far", "--registry", far.Addr, "--plain-http",
		"--upstream-username", far.User, "--upstream-password-file", password)
	command(t, c.nodes[0], append(everybody, "far")...)
	kept := []string{"library/debian", "secret/first"}
	run := func(r release, nodes ...*skerry.Server) {
		for _, n := range nodes {
			n.Stop()
			n.Options.Binary = r.path
			n.Restart()
			c.wantAnonymous(http.StatusOK, c.nodes, kept...)
		}
	}

	c.wantAnonymous(http.StatusOK, c.nodes, kept...)
	run(to, c.nodes...)
	c.wantAnonymous(http.StatusUnauthorized, c.nodes, "secret/new")

	run(from, c.nodes[0])
	c.wantAnonymous(http.StatusOK, c.nodes[:1], "secret/mixed")
	c.wantAnonymous(http.StatusUnauthorized, c.nodes[1:], "secret/mixed")

	run(from, c.nodes[1:]...)
	kept = append(kept, "secret/rollback")
	c.wantAnonymous(http.StatusOK, c.nodes, kept...)
	run(to, c.nodes...)
	c.wantAnonymous(http.StatusUnauthorized, c.nodes, "secret/new", "secret/mixed")
	c.wantAnonymous(http.StatusOK, c.nodes, kept...)

	await.Within(patience).Success(t, "the status has the note", func() error {
		status, _ := c.nodes[1].Run("status", "--data", c.nodes[1].Options.Data)
		if !strings.Contains(status, "far/secret/first, far/secret/rollback.") {
			return fmt.Errorf("the status is:\n%s", status)
		}
		return nil
	})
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
