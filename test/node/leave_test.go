package node_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/refused"
)

// A volume outlives its pod: when the StatefulSet grows again, a new node gets it.
func TestTheDiskOfANodeThatLeftBeginsAnew(t *testing.T) {
	faketime.Parallel(t)
	dir := t.TempDir()
	cfg := appliance.Config{Data: dir}
	n := start(t, cfg)
	n.push("team/app", "1", []byte("a blob"))
	n.stop()
	if again := start(t, cfg); again.password != n.password {
		t.Fatal("a restart begins anew")
	} else {
		again.stop()
	}
	if err := os.WriteFile(filepath.Join(dir, "left"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	next := start(t, cfg)
	if next.password == n.password {
		t.Error("it has the account of the one before")
	}
	if status, _ := next.do(http.MethodGet, "/v2/team/app/manifests/1", "", nil); status != http.StatusNotFound {
		t.Errorf("what the one before had is answered with %d", status)
	}
	next.stop()
	if again := start(t, cfg); again.password != next.password {
		t.Error("it begins anew each time")
	}
}

// A pod that is killed before it has left, and is wanted after all, is as good as before;
// one that somebody drains by hand stays drained.
func TestANodeThatComesBackIsNotDrained(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir()}
	n := start(t, cfg)
	if err := n.a.Parts().Members.BeginLeaving(t.Context()); err != nil || nodeState(n.a) != meta.NodeDraining {
		t.Fatalf("it is %s, %v", nodeState(n.a), err)
	}
	n.stop()
	n = start(t, cfg)
	if state := nodeState(n.a); state != meta.NodeActive {
		t.Errorf("after a restart it is %s", state)
	}
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/cluster/members/test/drain", "", nil)
	n.stop()
	if state := nodeState(start(t, cfg).a); state != meta.NodeDraining {
		t.Errorf("one that was drained by hand is %s", state)
	}
}

// Nobody who leaves takes along what only it has.
func TestANodeIsEmptyWhenOthersHaveWhatItHad(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	c := startTwo(t, addresses, func(int, *appliance.Config) {})
	synctest.Sleep(5 * time.Second) // until then, a node ends a drain that it finds, as that of its last run
	client := unverified()
	do := func(node int, method, path string, body []byte) int {
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+addresses[node]+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", c.password)
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	blob := []byte("a blob")
	d := digest.FromBytes(blob).String()
	if status := do(1, http.MethodPost, "/v2/team/app/blobs/uploads/?digest="+d, blob); status != http.StatusCreated {
		t.Fatalf("push: %d", status)
	}
	leaving := c.nodes[1]
	if leaving.Parts().Members.Empty(t.Context(), leaving.Parts().Cluster.Self()) == nil {
		t.Error("it has a blob, and says that it has none")
	}
	if err := leaving.Parts().Members.BeginLeaving(t.Context()); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "the leaving node hands over its blob", func() error {
		return leaving.Parts().Members.Empty(t.Context(), leaving.Parts().Cluster.Self())
	})
	c.stops[1]()
	if status := do(0, http.MethodGet, "/v2/team/app/blobs/"+d, nil); status != http.StatusOK {
		t.Errorf("the other one has it not: %d", status)
	}
}

func TestASecretOfTheClusterNeedsACluster(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Peers: config.Peers{
		Addresses: []string{refused.Address(t)}, Expect: 1, SecretName: "skerry-cluster",
	}}
	if _, err := appliance.Open(t.Context(), forTest(cfg), slog.New(slog.DiscardHandler)); !errors.Is(err, kube.ErrNoPod) {
		t.Errorf("in no pod: %v", err)
	}
}
