package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// A corruptibleNode is a node whose files a test corrupts. Unlike start, its start does not wait for Open.
type corruptibleNode struct {
	t       *testing.T
	cfg     appliance.Config
	current atomic.Pointer[appliance.Appliance]
	stop    func()
	mayEnd  bool                  // an error of the node is no failure of the test
	ended   atomic.Pointer[error] // that error, since the last start
}

// startCorruptible starts a registry with the tag "precious". The logs are truncated, so they alone repair nothing.
func startCorruptible(t *testing.T, nodes int) (all []*corruptibleNode) {
	addresses, secret := freeAddresses(t, 2*nodes), config.NewClusterSecret()
	for i := range nodes {
		f := &corruptibleNode{t: t, cfg: appliance.Config{
			Data: t.TempDir(), Listen: addresses[i], MetricsListen: addresses[nodes+i], Node: fmt.Sprint("n", i),
			DiskSoft: 100, DiskHigh: 100, DiskCritical: 100, SettleTime: time.Millisecond, Election: time.Second,
			LogSegmentBytes: 4096, LogSnapshotEntries: 4, LogTrailingEntries: 2, LogSnapshotEvery: 20 * time.Millisecond,
			VoteAfter: time.Millisecond,
		}}
		if nodes > 1 {
			f.cfg.Peers = config.Peers{Addresses: addresses[:nodes], Secret: secret}
		}
		f.start()
		atEnd(t, func() { f.stop() })
		all = append(all, f)
	}
	for _, f := range all {
		f.await("all nodes vote", func() bool {
			a := f.current.Load()
			return a != nil && a.Parts().Cluster.Node.Status().Voters == nodes
		})
	}
	all[0].push("precious")
	for i, f := range all {
		tags := 0
		f.await("the log is truncated", func() bool {
			tags++
			all[0].push(fmt.Sprint("t", i, "-", tags))
			first, _ := filepath.Glob(filepath.Join(f.cfg.Data, "raft", "*0000000001-*.wal"))
			return len(first) == 0
		})
	}
	for _, f := range all { // from now on, no log is truncated, and no node needs a snapshot
		f.stop()
		f.cfg.LogSegmentBytes, f.cfg.LogSnapshotEvery = mib, time.Hour
		f.start()
		f.push("restarted-" + f.cfg.Node)
		f.pull("precious")
	}
	return all
}

func (f *corruptibleNode) start() {
	ctx, cancel := context.WithCancel(context.WithoutCancel(f.t.Context()))
	cfg := f.cfg
	f.ended.Store(nil)
	log := slog.New(slog.NewTextHandler(f.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("self", cfg.Node)
	var running sync.WaitGroup
	running.Go(func() {
		a, err := appliance.Open(ctx, forTest(cfg), log)
		for err == nil {
			f.current.Store(a)
			if err = a.Run(ctx); !errors.Is(err, appliance.ErrReopen) {
				err = errors.Join(err, a.Close())
				break
			}
			a, err = a.Reopen(ctx)
		}
		if err == nil || errors.Is(err, context.Canceled) {
			return
		}
		f.ended.Store(&err)
		if !f.mayEnd {
			f.t.Errorf("%s: %v", cfg.Node, err)
		}
	})
	f.stop = func() {
		cancel()
		running.Wait()
		f.current.Store(nil)
	}
}

// await is like eventually, with time for several elections and polls.
func (f *corruptibleNode) await(what string, is func() bool) {
	f.t.Helper()
	status := func() string {
		_, body := f.local(http.MethodGet, api.Prefix+"/status", nil)
		return body
	}
	await.Within(2*time.Minute).Showing(status).Until(f.t, f.cfg.Node+": "+what, func() bool {
		ok := is()
		if !ok && f.t.Failed() {
			f.t.Fatalf("%s: %s: the test has failed already\n%s", f.cfg.Node, what, status())
		}
		return ok
	})
}

// send returns the status 0 if there is no response.
func (f *corruptibleNode) send(over http.RoundTripper, method, url string, body []byte) (int, string) {
	req, err := http.NewRequestWithContext(f.t.Context(), method, url, bytes.NewReader(body))
	f.must(err)
	req.Header.Set("Content-Type", manifestType)
	req.Close = true
	resp, err := over.RoundTrip(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(b)
}

func (f *corruptibleNode) local(method, path string, body []byte) (int, string) {
	return f.send(faketime.Transport(socketOf(f.cfg.Data)), method, "http://local"+path, body)
}

func (f *corruptibleNode) get(url string) (int, string) {
	return f.send(unverified().Transport, http.MethodGet, url, nil)
}

func (f *corruptibleNode) push(tag string) {
	f.t.Helper()
	f.await("a push of "+tag, func() bool {
		f.local(http.MethodPost, "/v2/a/b/blobs/uploads/?digest="+digestOf([]byte(tag)), []byte(tag))
		status, _ := f.local(http.MethodPut, "/v2/a/b/manifests/"+tag, manifestOf([]byte(tag)))
		return status == http.StatusCreated
	})
}

func (f *corruptibleNode) pull(tag string) {
	f.t.Helper()
	f.await("a pull of "+tag, func() bool {
		_, body := f.local(http.MethodGet, "/v2/a/b/manifests/"+tag, nil)
		return body == string(manifestOf([]byte(tag)))
	})
}

// reports waits until the status has the text.
func (f *corruptibleNode) reports(text string) {
	f.t.Helper()
	f.await("the status has "+text, func() bool {
		status, body := f.local(http.MethodGet, api.Prefix+"/status", nil)
		return status == http.StatusOK && strings.Contains(body, text)
	})
}

// flip changes one bit of each occurrence of text in the files that match pattern.
func (f *corruptibleNode) flip(pattern, text string) {
	f.t.Helper()
	files, _ := filepath.Glob(filepath.Join(f.cfg.Data, pattern))
	flips := 0
	for _, name := range files {
		b, err := os.ReadFile(name)
		f.must(err)
		file, err := os.OpenFile(name, os.O_WRONLY, 0)
		f.must(err)
		for at := bytes.LastIndex(b, []byte(text)); at >= 0; at = bytes.LastIndex(b[:at], []byte(text)) {
			_, err = file.WriteAt([]byte{b[at] ^ 1}, int64(at))
			f.must(err)
			flips++
		}
		f.must(file.Close())
	}
	if flips == 0 {
		f.t.Fatalf("%s does not have %q", pattern, text)
	}
}

// corruptRunning corrupts the database of a running node, and lets a scan find that.
func (f *corruptibleNode) corruptRunning() {
	f.t.Helper()
	a := f.current.Load()
	f.await("a scan fails", func() bool { // a write may have copied the page first
		f.flip("meta/*.db", "precious")
		return a.Parts().Meta.Verify(f.t.Context()) != nil
	})
}

func (f *corruptibleNode) remove(name string) { f.must(os.RemoveAll(filepath.Join(f.cfg.Data, name))) }

// save copies a directory of the stopped node. restore puts the copy in its place.
func (f *corruptibleNode) save(name string) (restore func()) {
	dir, saved := filepath.Join(f.cfg.Data, name), filepath.Join(f.t.TempDir(), name)
	f.must(os.CopyFS(saved, os.DirFS(dir)))
	return func() {
		f.remove(name)
		f.must(os.Rename(saved, dir))
	}
}

func (f *corruptibleNode) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *corruptibleNode) writeFile(name string, b []byte) {
	f.must(os.WriteFile(filepath.Join(f.cfg.Data, name), b, 0o600))
}
