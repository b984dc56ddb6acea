package storage

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore/stall"
)

// pacedStore runs a loop that calls check, and returns a function that serves one request.
func pacedStore(t *testing.T, check func()) (serve func(handle func())) {
	t.Helper()
	s := &Store{}
	s.pacer.request = make(chan struct{}, 1)
	go func() { // ends with the test
		for next := true; next; next = s.pacer.next(t.Context(), false, nil, new(wait.Signal)) {
			check()
			s.pacer.noteTestWrite()
			s.pacer.checked()
		}
	}()
	return func(handle func()) {
		synctest.Wait()
		s.Awake(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { handle() })).ServeHTTP(nil, nil)
	}
}

func TestRequestsNeverSeeAnOldCheckOfTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checks atomic.Int64
		var last atomic.Pointer[time.Time]
		serve := pacedStore(t, func() {
			checks.Add(1)
			last.Store(new(time.Now()))
		})
		wait.For(t.Context(), 299*time.Second)
		if n := checks.Load(); n != 10 {
			t.Errorf("%d checks in five idle minutes, want 10", n)
		}
		random := rand.New(rand.NewPCG(1, 2))
		pause := func() { wait.For(t.Context(), time.Duration(random.IntN(1<<random.IntN(18)))*time.Millisecond) }
		fresh := func() {
			if age := time.Since(*last.Load()); age > time.Second {
				t.Fatalf("the last check is %v old", age)
			}
		}
		for range 200 {
			pause()
			serve(func() {
				fresh()
				pause()
				fresh()
			})
		}
	})
}

func TestOnlyTheFirstRequestWaitsForAHungCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checks atomic.Int64
		serve := pacedStore(t, func() {
			if checks.Add(1) > 1 {
				<-t.Context().Done()
			}
		})
		began := time.Now()
		for range 3 {
			serve(func() {})
		}
		if took := time.Since(began); took != wakeMax {
			t.Errorf("three requests took %v, want %v", took, wakeMax)
		}
	})
}

func TestHungWritesAreNoticedWithin90Seconds(t *testing.T) {
	for _, busy := range []bool{false, true} {
		for hangsAfter := time.Millisecond; hangsAfter < 3*time.Minute; hangsAfter += time.Second {
			synctest.Test(t, func(t *testing.T) {
				wait.For(t.Context(), 10*time.Second) // the node starts between two ticks
				var writes stall.Watch
				go testWritesUntilHung(t.Context(), busy, time.Now().Add(hangsAfter), &writes) // ends with the test
				wait.For(t.Context(), hangsAfter+90*time.Second)
				if !writes.Stalled() {
					t.Errorf("busy %v: writes hang %v after the start, and there is no stall 90 s later", busy, hangsAfter)
				}
			})
		}
	}
}

// testWritesUntilHung makes each test write that is due. The first one after hung blocks until ctx ends.
func testWritesUntilHung(ctx context.Context, busy bool, hung time.Time, writes *stall.Watch) {
	var p diskPacer
	for next := true; next; next = p.next(ctx, busy, nil, new(wait.Signal)) {
		if p.untilTestWrite() > 0 {
			continue
		}
		writes.Begin()
		if time.Now().After(hung) {
			<-ctx.Done()
		}
		writes.End()
		p.noteTestWrite()
	}
}

func TestWhatShortensAPause(t *testing.T) {
	mount := func(p *diskPacer) { p.mounted <- struct{}{} }
	for _, test := range []struct {
		name  string
		busy  bool
		event func(*diskPacer)
		want  time.Duration
	}{
		{"nothing", false, func(*diskPacer) {}, testWriteEvery},
		{"a light rest", false, (*diskPacer).restLightly, 5 * time.Second},
		{"a mount on an idle node", false, mount, 0},
		{"a mount on a busy node", true, mount, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &diskPacer{mounted: make(chan struct{}, 1)}
			began := time.Now()
			p.noteTestWrite()
			test.event(p)
			p.next(t.Context(), test.busy, nil, new(wait.Signal))
			if got := time.Since(began); got != test.want {
				t.Errorf("%s: the pause lasts %v, want %v", test.name, got, test.want)
			}
		})
	}
}
