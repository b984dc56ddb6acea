package node_test

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// A reload reaches what waits already: with the grace and the pause that it
// brings, content that would have stayed for a day goes within moments.
func TestAReloadReachesTheLoops(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	content := []byte("soon gone")
	n.push("reload/first", "1", []byte("by now the loops wait"))
	hex := digest.FromBytes(content).Encoded()
	file := filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex)
	cfg := appliance.Config{
		Data: n.data, Listen: "127.0.0.1:0", TLS: config.TLSOff, Node: "test",
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
		Grace: 2 * time.Second, CollectEvery: 50 * time.Millisecond, // a push takes less than the grace
	}
	if err := n.a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	n.push("reload/app", "1", content)
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/reload/app/manifests/"+digestOf(manifestOf(content)), "", nil)
	n.push("reload/other", "1", []byte("moves the log on"))
	eventually(t, "the blob is collected", func() bool {
		_, err := os.Stat(file)
		return errors.Is(err, fs.ErrNotExist)
	})

	cfg.ReadOnly = true
	if err := n.a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusMethodNotAllowed, http.MethodPost, "/v2/reload/app/blobs/uploads/", "", nil)
	n.want(http.StatusServiceUnavailable, http.MethodGet, "/readyz/writes", "", nil)
	cfg.Grace = -1
	cfg.ReadOnly = false
	if err := n.a.Reload(cfg); err == nil {
		t.Error("a negative grace was taken")
	}
	n.want(http.StatusMethodNotAllowed, http.MethodPost, "/v2/reload/app/blobs/uploads/", "", nil)
}

// Who cannot read its configuration again says so, and does not pretend.
func TestAReloadNeedsSomethingToRead(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	n.want(http.StatusBadRequest, http.MethodPost, "/apis/skerry.dev/v1/reload", "application/json", nil)
}

// Nothing that has ended is alive.
func TestAliveTellsAHang(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	if err := n.a.Alive(t.Context()); err != nil {
		t.Errorf("a new registry: %v", err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel() // no answer is quick enough for this one
	if err := n.a.Alive(over); err == nil {
		t.Error("no answer in time, and no error")
	}
}
