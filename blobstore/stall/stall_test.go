package stall_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/blobstore/stall"
)

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestWatchFollowsTheRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported atomic.Bool
		w := stall.Watch{Changed: reported.Store}
		random := rand.New(rand.NewPCG(1, 2))
		var waiting, stalls int
		var waited, slow time.Duration
		for i := range 5000 {
			switch n := random.IntN(10); {
			case n < 3:
				w.Begin()
				waiting++
			case n < 7 && waiting > 0:
				w.End()
				waiting--
				slow = min(max(waited, slow/2), 2*time.Minute)
				waited = 0
			default:
				d := time.Duration(random.Int64N(int64(stall.Limit)))
				pass(d)
				if waiting > 0 {
					waited += d
				}
			}
			over := waited - max(stall.Limit, 2*slow)
			got := w.Stalled()
			if got != reported.Load() || got && over <= 0 || !got && over > 2*time.Second {
				t.Fatalf("step %d: stalled %t, reported %t, %v over the limit", i, got, reported.Load(), over)
			}
			if got {
				stalls++
			}
		}
		if stalls == 0 {
			t.Error("no stall occurred")
		}
	})
}

func TestAPauseOfTheProcessIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w stall.Watch
		w.Begin()
		defer w.End()
		w.Pause(time.Hour)
		if w.Stalled() {
			t.Error("stalled after a pause")
		}
		pass(stall.Limit)
		if !w.Stalled() {
			t.Error("not stalled, although the operation still hangs")
		}
	})
}

func TestHungCallsDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls stall.Calls
		var started atomic.Int64
		disk := make(chan struct{})
		read := func() (int, error) {
			started.Add(1)
			<-disk
			return 7, nil
		}
		for range 100 {
			if _, err := stall.Call(&calls, time.Second, read); !errors.Is(err, stall.ErrTimeout) {
				t.Fatalf("hung disk: %v", err)
			}
		}
		if n := started.Load(); n != 8 {
			t.Errorf("%d calls hang, want 8", n)
		}
		close(disk)
		if got, err := stall.Call(&calls, time.Second, read); got != 7 || err != nil {
			t.Errorf("after the stall: %d, %v", got, err)
		}
	})
}

func TestAPanicInACallIsAnError(t *testing.T) {
	_, err := stall.Call(new(stall.Calls), time.Hour, func() (int, error) { panic("bad page") })
	if err == nil || !strings.Contains(err.Error(), "bad page") {
		t.Errorf("got %v", err)
	}
}

// A valve blocks writes until open is closed.
type valve struct {
	open chan struct{}
	got  bytes.Buffer
}

func (v *valve) Write(p []byte) (int, error) {
	<-v.open
	return v.got.Write(p)
}

func TestABlockedOutputBlocksNoWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &valve{open: make(chan struct{})}
		q := stall.NewQueue(out)
		log, audit := q.NewLane(), q.NewLane()
		line, begun := strings.Repeat("x", 1<<16), time.Now()
		for range 40 {
			_, _ = io.WriteString(log, line)
		}
		_, _ = io.WriteString(audit, "record")
		if took := time.Since(begun); took > time.Second/4 {
			t.Errorf("the writers waited for %v", took)
		}
		if !log.Full() || log.Dropped() != 8 || audit.Blocked() {
			t.Errorf("log full %t, %d dropped; audit blocked %t", log.Full(), log.Dropped(), audit.Blocked())
		}
		pass(time.Minute)
		if left := q.Flush(); len(left) != 33 || !audit.Blocked() {
			t.Errorf("%d lines left, audit blocked %t", len(left), audit.Blocked())
		}

		close(out.open)
		if left := q.Flush(); len(left) > 0 || log.Blocked() {
			t.Errorf("after the stall: %d lines left, blocked %t", len(left), log.Blocked())
		}
		synctest.Wait()
		_, _ = io.WriteString(log, ", at once")
		if got := out.got.String(); got != strings.Repeat(line, 32)+"record, at once" {
			t.Errorf("the output has %d bytes, and ends with %q", len(got), got[len(got)-20:])
		}
	})
}
