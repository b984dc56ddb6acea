//go:build system

package node_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance"
)

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
}

// A disk error makes ext4 read-only. Pulls go on, pushes are told why they cannot, and nothing is lost.
func TestAFileSystemThatTurnsReadOnlyIsServed(t *testing.T) {
	t.Parallel()
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	run(t, "truncate", "-s", "512M", image)
	run(t, "mkfs.ext4", "-q", image)
	mount := func() { run(t, "mount", "-o", "loop,errors=remount-ro", image, dir) }
	mount()
	t.Cleanup(func() { run(t, "umount", "--lazy", dir) })
	data, small, content := filepath.Join(dir, "data"), []byte("small"), layer(5, 1<<20)
	cfg := appliance.Config{Data: data, LogSegmentBytes: mib, AuditLog: filepath.Join(dir, "audit.log")}
	n := start(t, cfg)
	n.push("a/b", "1", small)
	n.push("a/b", "2", content)
	n.frozen = true
	run(t, "mount", "-o", "remount,abort", dir)
	pulls := func() {
		t.Helper()
		n.want(http.StatusOK, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
		for _, b := range [][]byte{small, content} {
			if got := n.want(http.StatusOK, http.MethodGet, blobPath("a/b", b), "", nil); got != string(b) {
				t.Error("wrong bytes")
			}
		}
		n.want(http.StatusOK, http.MethodGet, "/readyz", "", nil)
	}
	refused := func() {
		t.Helper()
		status, answer := n.putBlob("a/b", []byte("more"))
		if status != http.StatusServiceUnavailable || !strings.Contains(answer, "read-only") {
			t.Errorf("a push is answered with %d %s", status, answer)
		}
		status, answer = n.do(http.MethodPut, "/v2/a/b/manifests/3", manifestType, manifestOf(small))
		if status != http.StatusServiceUnavailable || !strings.Contains(answer, "read-only") {
			t.Errorf("a tag is answered with %d %s", status, answer)
		}
		eventually(t, "writes are not ready", func() bool {
			status, why := n.do(http.MethodGet, "/readyz/writes", "", nil)
			return status == http.StatusServiceUnavailable && strings.Contains(why, "read-only")
		})
		if s := n.status(); !strings.Contains(s, "read-only") {
			t.Errorf("status does not say it: %s", s)
		}
	}
	pulls()
	refused()
	pulls()
	n.stop()

	n = start(t, cfg)
	pulls()
	refused()
	n.stop()

	// While another process has the old file system in its mount namespace, a new mount is still read-only.
	eventually(t, "it can be written again", func() bool {
		if errors.Is(syscall.Unmount(dir, 0), syscall.EBUSY) {
			return false // a child process of another test has copies of our descriptors until its exec
		}
		mount()
		return os.WriteFile(filepath.Join(dir, "probe"), nil, 0o600) == nil
	})
	n = start(t, cfg)
	pulls()
	n.push("a/b", "3", []byte("after"))
	n.stop()
	checkClean(t, data)
}

// A node of a cluster serves what it has, though it cannot write and nobody else is there.
func TestANodeOfAStoppedClusterStartsReadOnly(t *testing.T) {
	t.Parallel()
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	run(t, "truncate", "-s", "1G", image)
	run(t, "mkfs.ext4", "-q", image)
	run(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() { run(t, "umount", "--lazy", dir) })
	content := layer(6, 1<<20)
	cfgs := make([]appliance.Config, 3)
	var client *http.Client
	var password string
	t.Run("together", func(t *testing.T) {
		var nodes []*appliance.Appliance
		nodes, client, password = startThree(t, func(i int, c *appliance.Config) {
			if i == 0 {
				c.Data = filepath.Join(dir, "data")
			}
			cfgs[i] = *c
		})
		n := &node{t: t, url: "https://" + nodes[0].Addr().String(), password: password, over: client}
		n.push("a/b", "1", content)
	})
	run(t, "mount", "-o", "remount,ro", dir)
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	a, err := appliance.Open(t.Context(), cfgs[0], log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }() // ended by stop
	n := &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client}
	n.want(http.StatusOK, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
	if got := n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil); got != string(content) {
		t.Error("wrong bytes")
	}
	n.want(http.StatusOK, http.MethodGet, "/readyz", "", nil)
	n.want(http.StatusServiceUnavailable, http.MethodGet, "/readyz/writes", "", nil)
	if status, answer := n.putBlob("a/b", []byte("more")); status != http.StatusServiceUnavailable {
		t.Errorf("a push is answered with %d %s", status, answer)
	}
	stop()
	if err := errors.Join(<-done, a.Close()); err != nil {
		t.Error(err)
	}
}
