package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/faketime"
)

// restored returns a new data directory with a backup.
func restored(t *testing.T, archive []byte) string {
	t.Helper()
	data := t.TempDir()
	_, err := backup.Restore(t.Context(), data, backup.Options{}, bytes.NewReader(archive), discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestOnlyTheRestoredOneOfTwoRegistriesIsReady(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 4)
	s := startCluster(t, addresses[:3])
	var archive bytes.Buffer
	if err := s.local(0).Backup(t.Context(), &archive); err != nil {
		t.Fatal(err)
	}
	clients := []*node{s.public(0), s.public(1), s.public(2)}
	ready := func(want ...int) {
		t.Helper()
		for i, n := range clients {
			if status, text := n.do(http.MethodGet, "/readyz", "", nil); status != want[i] {
				t.Errorf("/readyz of n%d: %d, want %d: %s", i, status, want[i], text)
			}
		}
	}
	s.cfgs[0].Data = restored(t, archive.Bytes())
	s.move(addresses[:3])
	for i := range clients {
		s.reports(i, "TwoRegistries", "The one on n0 (restored ", "start n1, n2 with an empty data directory")
	}
	ready(http.StatusOK, http.StatusServiceUnavailable, http.StatusServiceUnavailable)

	// A new node cannot know which registry is meant.
	further := s.cfgs[0]
	further.Data, further.Node, further.Listen, further.Advertise = t.TempDir(), "n3", addresses[3], addresses[3]
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if a, err := appliance.Open(ctx, forTest(further), discardLogger()); err == nil {
		t.Fatal("a new node has joined one of two registries", a.Close())
	}

	s.stops[1]()
	s.stops[2]()
	for i := 1; i < 3; i++ {
		s.cfgs[i].Data, s.cfgs[i].Peers.Addresses, s.cfgs[i].Peers.Expect = t.TempDir(), addresses[:1], 1
		s.start(i)
	}
	succeeds(t, "one registry", func() error {
		status, err := s.local(0).Status(t.Context())
		if text := fmt.Sprint(status.Conditions); strings.Contains(text, "different registries") {
			return errors.New(text)
		}
		return err
	})
	ready(http.StatusOK, http.StatusOK, http.StatusOK)
}

// The restored registry has made more changes than the client has seen, so the version alone does not look wrong.
func TestAWatchFromBeforeARestoreExpires(t *testing.T) {
	faketime.Parallel(t)
	const streams = "/apis/image.openshift.io/v1/imagestreams"
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "1", []byte("one"))
	archive := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/backup", "", nil)
	n.push("team/lost", "1", []byte("two"))
	_, version, _ := strings.Cut(n.want(http.StatusOK, http.MethodGet, streams, "", nil), `"resourceVersion":"`)
	version, _, _ = strings.Cut(version, `"`)
	n.stop()

	cfg := appliance.Config{
		Data: restored(t, []byte(archive)), Listen: freeAddresses(t, 1)[0], TLS: config.TLSOff,
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
	}
	runNode(t, cfg)
	n.url = "http://" + cfg.Listen
	for i := range 10 {
		n.push("team/app", strconv.Itoa(i), []byte{byte(i)})
	}
	events := n.want(http.StatusOK, http.MethodGet, streams+"?watch=1&timeoutSeconds=1&resourceVersion="+version, "", nil)
	if !strings.Contains(events, `"code":410`) {
		t.Errorf("watch from version %s: %.300s, want 410", version, events)
	}
}
