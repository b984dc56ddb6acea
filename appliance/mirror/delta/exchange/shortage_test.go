package exchange_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
)

// A smallSite is a receiver whose repository has one old layer.
type smallSite struct {
	*repository
	*exchange.Receiver
	t     *testing.T
	store *blobstore.Store
	old   digest.Digest
}

func newSmallSite(t *testing.T, store *blobstore.Store, old string) smallSite {
	t.Helper()
	r := newRepository()
	r.image("amd64", "a="+old)
	r.image("amd64", "a=claimed")
	r.put([]byte(old))
	return smallSite{r, exchange.NewReceiver(r.config(store, 1<<40)), t, store, r.named(old).Digest}
}

// download returns a delta that has arrived, or nil if the whole layer must come.
func (s smallSite) download() replicate.Delta {
	d := s.Plan(s.t.Context(), exchange.LayerRequest{
		Layer: s.named("claimed"), Sender: "centre",
		Near: func(context.Context, digest.Digest) bool { return true },
		Ask: func(context.Context, remote.DeltaRequest, int) (remote.DeltaAnswer, error) {
			return remote.DeltaAnswer{Body: http.NoBody, Old: s.old, Size: 1}, nil
		},
		Patience: func() time.Duration { return time.Hour },
	})
	if d != nil {
		if _, _, _, err := d.Open(s.t.Context(), 0, 0); err != nil {
			s.t.Fatal(err)
		}
	}
	return d
}

func (s smallSite) rebuild(d replicate.Delta) error {
	return d.Rebuild(s.t.Context(), upload(s.t, s.store), upload(s.t, s.store), int(remote.ForClient))
}

func (s smallSite) wantNote(want string) {
	s.t.Helper()
	if got := s.Note("centre"); !strings.Contains(got, want) || want == "" && got != "" {
		s.t.Errorf("the note is %q, want %q", got, want)
	}
}

func TestAReceiverSaysWhyDeltasAreOff(t *testing.T) {
	store := openStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSmallSite(t, store, namesTask)
		s.wantNote("")
		s.free.Store(100 << 20)
		s.wantNote("deltas are off, because too little memory is free: 100 MiB, but ")
		if s.download() != nil {
			t.Error("asked without memory")
		}
		s.free.Store(smallMachine)
		s.wantNote("a layer got no delta at 2000-01-01 00:00 UTC")
		<-time.After(25 * time.Hour)
		s.wantNote("")

		d := s.download()
		s.free.Store(0) // as during a scan
		time.AfterFunc(10*time.Second, func() { s.free.Store(smallMachine) })
		if err := s.rebuild(d); !errors.Is(err, blobstore.ErrDigest) {
			t.Errorf("the rebuild has not waited for memory: %v", err)
		}
		s.wantNote("deltas are off until 2000-01-03 01:00 UTC, because the upstream has sent a wrong one")
	})
}

func TestALoweredLimitIsNotHeldAgainstTheSender(t *testing.T) {
	s := newSmallSite(t, openStore(t), greedy)
	s.free.Store(child.ApplyMemory + process.Reserve)
	if err := s.rebuild(s.download()); !errors.Is(err, process.ErrMemory) {
		t.Fatal(err)
	}
	s.wantNote("this work needs more than")
	if s.download() == nil {
		t.Error("the next layer gets no delta")
	}
}

func TestASenderReportsALackOfMemoryAndTriesAgain(t *testing.T) {
	store := openStore(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		old, layer := r.put(deltatest.Layer(1)), r.put(deltatest.Layer(2))
		s := exchange.NewSender(r.config(store, 1<<40))
		go func() { _ = s.Run(t.Context()) }()
		r.free.Store(100 << 20)
		if status := get(s, old, layer); status != 0 || !strings.Contains(s.Status().Note, "too little memory") {
			t.Errorf("without memory: status %d, %+v", status, s.Status())
		}
		r.free.Store(smallMachine)
		<-time.After(time.Minute)
		if status := get(s, old, layer); status != http.StatusOK || s.Status().Note != "" {
			t.Errorf("with memory: status %d, %+v", status, s.Status())
		}
	})
}
