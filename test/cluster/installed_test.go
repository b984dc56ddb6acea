//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/fakes3"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

// The package has started a registry on three machines, and at most one is used. In any order, they get peers, a
// mirror, a site token and maybe a bucket. They are killed while they find each other, and clients try all of them.
func TestInstalledNodesFormOneCluster(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 2, 1}, {2, 1, 0}, {0, 1, 2}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}}
	for i, order := range orders[:rounds.Of(1, len(orders))] {
		for used := -1; used < len(order); used++ {
			bucket := (i+used)%2 != 0
			t.Run(fmt.Sprintf("order %v used %d bucket %t", order, used, bucket), func(t *testing.T) {
				t.Parallel()
				m := install(t, len(order), used, bucket)
				m.form(rand.New(rand.NewPCG(uint64(i), uint64(used+1))), order)
				m.verify()
			})
		}
	}
}

// An installation has the machines of one run. Each image has its tag as its content.
type installation struct {
	t        *testing.T
	nodes    []*skerry.Server
	stays    *skerry.Server // the node whose registry must remain
	used     bool
	settings []string // the flags that each node gets
	pushed   []string // the acknowledged tags of team/app
}

// install starts the registries, and uses the one with the index used, unless that is -1.
func install(t *testing.T, count, used int, bucket bool) *installation {
	m := &installation{t: t, used: used >= 0}
	for i, address := range await.OwnAddresses(t, count) {
		m.nodes = append(m.nodes, skerry.Start(t, skerry.Options{
			Listen: address, Env: []string{eager}, Args: []string{"--node", fmt.Sprint("n", i)},
		}))
		m.settings = append(m.settings, "--peers", address)
	}
	m.stays = m.nodes[max(0, used)]
	m.settings = append(m.settings, "--cluster-secret-file", m.file("secret", m.stays.Must("cluster", "secret")))
	m.addCentre()
	if bucket {
		store := httptest.NewServer(fakes3.New())
		t.Cleanup(store.Close)
		m.settings = append(m.settings, "--storage", "s3", "--storage-bucket", "images", "--storage-endpoint", store.URL,
			"--storage-key-id", "good", "--storage-key-file", m.file("key", "a-secret-of-the-bucket"))
	}

	switch {
	case m.used && bucket: // a registry with blobs on its disk cannot get a bucket
		m.stays.Must("user", "create", "ann", "--data", m.stays.Options.Data)
	case m.used:
		m.stays.Await("the first push", func() error { return m.push(m.stays) })
	}
	return m
}

// addCentre starts a registry that is the centre of the nodes, and the upstream of their mirror.
func (m *installation) addCentre() {
	centre := skerry.Start(m.t, skerry.Options{Plain: true})
	centre.Await("an image to mirror", func() error { return centre.Push("library/base", "1", []byte("1")) })
	centre.Must("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "library",
		"--data", centre.Options.Data)
	created := centre.Must("site", "create", "ship", "--data", centre.Options.Data)
	token := regexp.MustCompile(`sks1\.\S+`).FindString(created)
	objects := m.file("all.yaml", fmt.Sprintf(`---
{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster},
  spec: {registrySources: {insecureRegistries: [%q]}}}
---
{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: vendor},
  spec: {registry: %[1]q, mirror: [{repository: library/base, tags: ["*"]}]}}
`, centre.Addr))
	m.settings = append(m.settings, "--objects-dir", filepath.Dir(objects),
		"--site-join-file", m.file("join", centre.URL+" "+token))
}

// file writes a file into a new directory, and returns its path.
func (m *installation) file(name, content string) string {
	path := filepath.Join(m.t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return path
}

func (m *installation) push(s *skerry.Server) error {
	tag := fmt.Sprint("v", len(m.pushed))
	err := s.Push("team/app", tag, []byte(tag))
	if err == nil {
		m.pushed = append(m.pushed, tag)
	}
	return err
}

// form gives the nodes their settings, as a playbook does. Then it kills them at random.
func (m *installation) form(random *rand.Rand, order []int) {
	restart := func(s *skerry.Server) {
		if err := s.Launch(); err != nil {
			m.t.Fatal(err)
		}
		wait.For(m.t.Context(), time.Duration(random.IntN(1<<(6+random.IntN(6))))*time.Millisecond)
	}
	usedHasPeers := false
	for turn, i := range order {
		s := m.nodes[i]
		s.Options.Args = append(s.Options.Args, m.settings...)
		restart(s)
		switch {
		case m.used && s == m.stays:
			usedHasPeers = true
			s.Await("a push to the used registry", func() error { return m.push(s) })
		case !usedHasPeers && turn < len(order)-1:
			m.wantWaiting(s)
		}
	}
	for range 8 {
		restart(m.nodes[random.IntN(len(m.nodes))])
	}
}

// wantWaiting checks that a node reloads, and that it rejects clients who have its CA and its password.
func (m *installation) wantWaiting(s *skerry.Server) {
	m.shows(s, "waits for its peers", "status")
	s.Must("reload", "--data", s.Options.Data)
	s.Connect(s.URL)
	for _, err := range []error{s.Pull("team/app", "v0", nil), m.push(s)} {
		if e, ok := errors.AsType[*skerry.StatusError](err); !ok || e.Status != http.StatusServiceUnavailable {
			m.t.Errorf("a client of the waiting node %s gets %v", s.Addr, err)
		}
	}
}

// shows waits until the output of a local command matches a pattern.
func (m *installation) shows(s *skerry.Server, pattern string, command ...string) {
	s.Await(strings.Join(command, " ")+" shows "+pattern, func() error {
		if out, _ := s.Run(append(command, "--data", s.Options.Data)...); !regexp.MustCompile(pattern).MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
}

// verify checks that the nodes are one site, which has all images and accepts pushes.
func (m *installation) verify() {
	m.shows(m.stays, `(?s) voter .* voter `, "cluster", "members")
	for _, s := range m.nodes {
		s.CA, s.Password = m.stays.CA, m.stays.Password
		s.Connect(s.URL)
		s.Await("a push", func() error { return m.push(s) })
		for _, tag := range m.pushed {
			s.Await("the image "+tag, func() error { return s.Pull("team/app", tag, []byte(tag)) })
		}
	}
	m.shows(m.stays, `\bship\b`, "site", "show")
	m.shows(m.stays, "vendor/library/base", "ls")
}
