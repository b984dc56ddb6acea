//go:build sites

package sites_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

// local decodes the answer to a GET request through the socket, which needs neither a password nor a CA.
func (r *registry) local(path string, v any) error {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(r.Options.Data, "skerry.sock"))
	}}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport}).Get("http://skerry/apis/skerry.dev/v1/" + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(v)
}

// keyNow returns a row of skerry key list, or the zero value if the node does not respond.
func (r *registry) keyNow(name string) key {
	var all []key
	_ = r.local("keys", &all) // the callers poll
	if i := slices.IndexFunc(all, func(k key) bool { return k.Name == name }); i >= 0 {
		return all[i]
	}
	return key{}
}

// settle waits until all nodes use the same key, which must be another one than before, and accept a push.
func settle(nodes []*registry, name, before string) {
	first := nodes[0]
	first.t.Helper()
	first.Await("all nodes have the new key "+name, func() error {
		want := first.keyNow(name).Fingerprint
		for i, n := range nodes {
			if k := n.keyNow(name); k.Phase != "InUse" || k.Fingerprint == before || k.Fingerprint != want {
				return fmt.Errorf("node %d: %+v", i, k)
			}
		}
		return nil
	})
	const password = "the password of admin"
	file := filepath.Join(first.t.TempDir(), "password")
	must(first.t, os.WriteFile(file, []byte(password), 0o600))
	first.succeeds("user", "passwd", "admin", "--password-file", file)
	for i, n := range nodes {
		n.Password = password
		n.Connect(n.URL)
		n.Await("a push", func() error { return n.Push("team/app", "settled", fmt.Append(nil, i, before)) })
	}
}

// A machine is a client of all nodes. It trusts only what skerry trust has installed.
type machine struct {
	t     *testing.T
	nodes []*registry
	ca    string
}

func (m machine) trust(fingerprint string) {
	m.t.Helper()
	node := m.nodes[len(m.nodes)-1]
	ca := node.Must("trust", "--server", node.URL, "--fingerprint", fingerprint, "--print")
	must(m.t, errors.Join(os.WriteFile(m.ca+".new", []byte(ca), 0o600), os.Rename(m.ca+".new", m.ca)))
}

// use pushes through one node and pulls through the next one, over new connections.
func (m machine) use(round int) error {
	from, to := m.connect(round), m.connect(round+1)
	content := fmt.Append(nil, "round ", round)
	return errors.Join(from.Push("load/app", "latest", content), to.Pull("load/app", "latest", content))
}

func (m machine) connect(n int) *skerry.Server {
	node := m.nodes[n%len(m.nodes)]
	client := skerry.New(m.t, node.Options)
	client.CA, client.Password = m.ca, node.Password
	client.Connect(node.URL)
	return client
}

// during runs f while the machine pushes and pulls. It continues until each node has served it after f.
func (m machine) during(f func()) {
	var client sync.WaitGroup
	done := make(chan struct{})
	defer client.Wait()
	defer close(done)
	client.Go(func() {
		for round, left := 0, len(m.nodes); left > 0; round++ {
			if err := m.use(round); err != nil {
				m.t.Errorf("round %d: %v", round, err)
				return
			}
			select {
			case <-done:
				left--
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	f()
}

func TestARoutineRotationOfTheCAFailsNoRequest(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{Args: []string{"--node", "one"}})
	nodes := c.grow("two", "three")
	s := nodes[1].site("ship")
	c.push("team/app:1=one")
	c.Must("rollout", "create", "base", "team/app")
	c.await("ship", "Ready", "")
	c.says(1, "begin one with", "key", "rotate", "ca", "--finish")
	old := c.keyNow("ca").Fingerprint
	follows := machine{t, nodes, filepath.Join(t.TempDir(), "ca.crt")}
	idle := machine{t, nodes, filepath.Join(t.TempDir(), "ca.crt")}
	follows.trust(old)
	idle.trust(old)

	follows.during(func() {
		nodes[1].says(0, "Published", "key", "rotate", "ca")
		follows.trust(old)
		s.Await("the site learns the next CA", func() error {
			if !strings.Contains(s.Log(), "the centre has another CA") {
				return errors.New("it has not")
			}
			return nil
		})
		nodes[2].says(0, "join tokens are deleted", "key", "rotate", "ca", "--finish")
	})
	if err := idle.use(0); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("a client of the former CA: %v", err)
	}
	for _, n := range nodes {
		published, err := os.ReadFile(filepath.Join(n.Options.Data, "trust", "ca.crt"))
		if err != nil || strings.Count(string(published), "BEGIN CERTIFICATE") != 1 {
			t.Errorf("%v; the former CA is still published:\n%s", err, published)
		}
	}
	settle(nodes, "ca", old)
	c.push("team/app:2=two")
	s.Await("the next image", func() error { return s.serves("team/app:2=two") })
	if strings.Contains(s.Log(), "cannot sync") {
		t.Errorf("a sync has failed:\n%s", s.Log())
	}
}

// A phase of a rotation is where a node is killed.
type phase struct {
	key, name string
	switched  bool     // the fingerprint has changed in it
	before    []string // a command that precedes it
	command   []string
	after     []string // the command that the manual asks for next
	brief     bool     // it lasts only while another node is down
}

func phases() []phase {
	ca, finish := []string{"key", "rotate", "ca"}, []string{"key", "rotate", "ca", "--finish"}
	all := []string{"key", "rotate", "--compromised", "--yes"}
	return []phase{
		{key: "token", name: "Published", command: []string{"key", "rotate", "token"}, brief: true},
		{key: "ca", name: "Published", command: ca, after: finish},
		{key: "ca", name: "Switching", switched: true, before: ca, command: finish},
		{key: "ca", name: "LockingOut", command: all},
		{key: "ca", name: "LockingOut", switched: true, command: all},
	}
}

// killIn runs the command of a phase on driver, and kills victim when it sees the phase. It reports false if the
// command has ended before that.
func killIn(p phase, before string, driver, victim *registry) (hit bool) {
	ended := make(chan struct{})
	go func() { // waited for below
		defer close(ended)
		driver.Run(p.command...)
	}()
	await.Within(time.Minute).Every(5*time.Millisecond).Until(driver.t, "the phase "+p.name, func() bool {
		over := false
		select {
		case <-ended:
			over = true
		default:
		}
		k := driver.keyNow(p.key)
		hit = k.Phase == p.name && (k.Fingerprint != before) == p.switched
		return hit || over
	})
	if hit {
		victim.Kill()
	}
	driver.t.Cleanup(func() { <-ended })
	return hit
}

func TestRotationsFinishAfterAKillInEachPhase(t *testing.T) {
	t.Parallel()
	const nodeCount, triesMax = 3, 5
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("SKERRY_ROTATION_SEED"); text != "" {
		_, err := fmt.Sscan(text, &seed)
		must(t, err)
	}
	t.Logf("SKERRY_ROTATION_SEED=%d", seed)
	random := mathrand.New(mathrand.NewPCG(seed, 0))
	nodes := start(t, skerry.Options{Args: []string{"--node", "one"}}).grow("two", "three")
	all := random.Perm(len(phases()) * nodeCount)
	for _, round := range all[:rounds.Of(1, len(all))] {
		p, victim := phases()[round/nodeCount], round%nodeCount
		for try, hit := 0, false; !hit; try++ {
			if try == triesMax {
				t.Fatalf("the phase %s of the key %s was never seen", p.name, p.key)
			}
			driver := random.IntN(nodeCount)
			t.Logf("%s %s (switched: %t): command on node %d, kill node %d", p.key, p.name, p.switched, driver, victim)
			hit = rotateWithKill(p, nodes, driver, victim)
		}
	}
}

// rotateWithKill runs one rotation to its end. It reports whether the victim was killed in the phase.
func rotateWithKill(p phase, nodes []*registry, driver, victim int) (hit bool) {
	d := nodes[driver]
	d.t.Helper()
	d.awaitKey("ca", "InUse")
	before := d.keyNow(p.key).Fingerprint
	if p.before != nil {
		d.succeeds(p.before...)
	}
	var third *registry
	if p.brief {
		third = nodes[slices.IndexFunc(nodes, func(n *registry) bool { return n != d && n != nodes[victim] })]
		third.Kill()
		d.succeeds("cluster", "token", "create") // there is a leader
	}
	if hit = killIn(p, before, d, nodes[victim]); hit {
		must(d.t, nodes[victim].Launch())
	}
	if third != nil {
		must(d.t, third.Launch())
	}
	if !hit && d.keyNow(p.key).Fingerprint == before { // for example, an election has prevented it
		return false
	}
	if p.after != nil {
		d.succeeds(p.after...)
	}
	settle(nodes, p.key, before)
	return hit
}

func TestANodeThatWasDownLearnsANewLeaderAndTheNewKeys(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{Args: []string{"--node", "one"}})
	nodes := c.grow("two", "down")
	two, down := nodes[1], nodes[2]
	before := c.keyNow("ca").Fingerprint
	down.Kill()
	c.says(1, "add --remove down", "key", "rotate", "--compromised", "--yes")
	c.says(3, "node down trusts the stolen keys", "key", "rotate", "--compromised", "--yes", "--keep", "down")
	c.says(0, "The node down still trusts compromised keys", "status")

	token := strings.TrimSpace(c.Must("cluster", "token", "create", "-q"))
	var late *registry
	for _, name := range []string{"late1", "late2"} {
		late = stopped(t, filepath.Join(t.TempDir(), "d"), "--node", name, "--join", c.URL, "--token", token)
		late.Password = "not needed yet"
		late.Restart()
	}
	two.succeeds("cluster", "drain", "one")
	two.succeeds("cluster", "drain", "two")
	two.Await("a new node leads", func() error {
		type member struct {
			Name   string
			Leader bool
		}
		var members []member
		two.json(&members, "cluster", "members")
		if !slices.Contains(members, member{"late1", true}) && !slices.Contains(members, member{"late2", true}) {
			return fmt.Errorf("%+v", members)
		}
		return nil
	})
	must(t, down.Launch())
	settle([]*registry{late, down}, "ca", before)
}

func TestALockoutThatLosesANodeAdmitsNoneAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{Args: []string{"--node", "one"}})
	nodes := c.grow("two", "three")
	before := c.keyNow("ca").Fingerprint
	lockout := phase{key: "ca", name: "LockingOut", command: []string{"key", "rotate", "--compromised", "--yes"}}
	if !killIn(lockout, before, c, nodes[2]) {
		t.Fatal("the first phase was not seen")
	}
	c.awaitKey("ca", "LockingOut", "three")
	c.says(1, "is not finished", "key", "rotate", "ca")
	token := strings.TrimSpace(c.Must("cluster", "token", "create", "-q"))
	joiner := stopped(t, filepath.Join(t.TempDir(), "d"), "--node", "new", "--join", c.URL, "--token", token)
	joiner.refused("joins are paused")

	c.says(0, "New password", "key", "rotate", "--compromised", "--yes", "--remove", "three")
	settle(nodes[:2], "ca", before)
	if out := c.Must("cluster", "token", "list"); strings.Contains(out, strings.Split(token, ".")[1]) {
		t.Errorf("a join token from the time of the lockout remains:\n%s", out)
	}
}
