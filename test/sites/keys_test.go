//go:build sites

package sites_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A key is a row of skerry key list.
type key struct {
	Name, Fingerprint, Phase string
	Awaited                  []string
}

// awaitKey waits until a key has a phase, and waits for these sites.
func (r *registry) awaitKey(name, phase string, awaited ...string) (got key) {
	r.t.Helper()
	r.Await("the key "+name+" is "+phase, func() error {
		var all []key
		r.json(&all, "key", "list")
		for _, got = range all {
			if got.Name == name && got.Phase == phase && strings.Join(got.Awaited, " ") == strings.Join(awaited, " ") {
				return nil
			}
		}
		return fmt.Errorf("%+v", all)
	})
	return got
}

// bearer returns a header with a new token for team/app.
func (r *registry) bearer() (http.Header, error) {
	code, _, body, err := r.TryDo(http.MethodGet, "/token?scope=repository:team/app:pull", nil, nil)
	var got struct{ Token string }
	if err != nil || json.Unmarshal(body, &got) != nil || got.Token == "" {
		return nil, fmt.Errorf("get a token: %d %s (%w)", code, body, err)
	}
	return http.Header{"Authorization": {"Bearer " + got.Token}}, nil
}

// pullWith returns an error unless the registry accepts a token.
func (r *registry) pullWith(bearer http.Header) error {
	req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, r.URL+"/v2/team/app/manifests/1", nil)
	if err != nil {
		return err
	}
	req.Header = bearer
	resp, err := r.Client().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("pull with a token: %s %s (%w)", resp.Status, body, err)
	}
	return nil
}

// underLoad runs f while a client pushes to each node, and uses each token of a node at once at the next node.
func underLoad(t *testing.T, nodes []*registry, f func()) {
	var clients sync.WaitGroup
	done := make(chan struct{})
	defer clients.Wait()
	defer close(done)
	for n, node := range nodes {
		next := nodes[(n+1)%len(nodes)]
		clients.Go(func() {
			for round := 0; ; round++ {
				bearer, err := node.bearer()
				if err == nil {
					err = next.pullWith(bearer)
				}
				if err == nil && round%10 == 0 {
					err = node.Push("load/app", fmt.Sprint(n), fmt.Append(nil, n, round))
				}
				if err != nil {
					t.Errorf("round %d at node %d: %v", round, n, err)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	f()
}

func TestRoutineRotationsFailNoRequest(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{Args: []string{"--node", "one"}})
	nodes := c.grow("two", "three")
	s := nodes[1].site("ship")
	c.push("team/app:1=one")
	c.Must("rollout", "create", "base", "team/app")
	c.await("ship", "Ready", "")
	first, err := c.bearer()
	must(t, err)

	underLoad(t, nodes, func() {
		for n, node := range nodes {
			node.says(0, "InUse", "key", "rotate", "token")
			node.Must("key", "rotate", "centre")
			c.push(fmt.Sprintf("team/app:v%d=of round %[1]d", n))
			s.awaitOwn(c.awaitKey("centre", "InUse").Fingerprint)
			c.await("ship", "Ready", "")
			s.has(fmt.Sprintf("team/app:v%d=of round %[1]d", n))
		}
	})
	if strings.Contains(s.Log(), "cannot sync") {
		t.Errorf("a sync has failed:\n%s", s.Log())
	}

	nodes[2].Kill()
	c.succeeds("key", "rotate", "token")
	last, err := c.bearer()
	must(t, err)
	for _, node := range []*registry{nodes[2], nodes[1], c, s} {
		node.Restart()
	}
	for _, node := range nodes {
		node.Await("the first token", func() error { return node.pullWith(first) })
		must(t, node.pullWith(last))
	}
	c.await("ship", "Ready", "")
}

func TestASiteDoesNotReturnToARestoredCopy(t *testing.T) {
	t.Parallel()
	c, backup := start(t, skerry.Options{}), filepath.Join(t.TempDir(), "backup.tar")
	c.says(1, "has never had a site", "key", "rotate", "centre")
	s, offline := c.site("ship"), c.site("offline")
	late := c.token("add", "late", "--every", "1s")
	c.push("team/app:1=one")
	c.Must("rollout", "create", "base", "team/app")
	c.await("ship", "Ready", "")
	c.Must("backup", "create", backup)
	first := c.awaitKey("centre", "InUse").Fingerprint

	offline.Kill()
	c.Must("key", "rotate", "centre")
	c.Must("key", "rotate", "centre")
	c.awaitKey("centre", "Handover", "offline")
	c.replaceCA()
	again := c.token("token", "--replace", "offline")
	offline.Restart()
	offline.Must("site", "join", c.URL, again)
	offline.Must("site", "leave")
	offline.Must("site", "join", c.URL, late) // a token from before the rotations
	c.push("team/app:2=two")
	c.await("late", "Ready", "")
	c.await("ship", "Ready", "")
	offline.Kill()

	s.Restart()
	c.restore(backup)
	s.awaitOwn("another centre responds at " + c.URL)
	s.has("team/app:2=two")

	s.says(1, "fingerprint of a CA", "site", "trust", "sha256:"+strings.Repeat("0", 64))
	s.says(0, "does not have this key", "site", "trust", "centre:"+strings.Repeat("0", 64))
	s.says(0, "trusts only the key "+first, "site", "trust", first)
	c.await("ship", "Held", "")
}
