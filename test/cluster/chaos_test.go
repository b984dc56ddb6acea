//go:build cluster

package cluster

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// TestChaos runs clients against a cluster while it injects one fault after another. Then it checks that the cluster
// has kept its guarantees. ADR 27 lists the guards whose removal this test misses, and the tests that catch them.
//
// The seed fixes the order of the faults and the first actions of the workers, but not the timing. So a failure may
// need several runs to repeat. FAULT selects the faults whose names contain it. CHAOS_LOGS names a directory that keeps
// the logs.
func TestChaos(t *testing.T) {
	t.Parallel()
	seed := setting(t, "SEED", func(s string) (uint64, error) { return strconv.ParseUint(s, 10, 64) }, rand.Uint64N(1e6))
	length := setting(t, "CHAOS", time.ParseDuration, 45*time.Second)
	nodes := setting(t, "NODES", strconv.Atoi, 3)
	t.Logf("to repeat: make chaos CHAOS=%s NODES=%d SEED=%d", length, nodes, seed)
	x := newChaosRun(t, present(t), nodes, seed)
	t.Logf("what nothing refers to is kept: %t", x.long)
	stop := x.startWorkers(6, seed)
	x.injectFaults(time.Now().Add(length))
	stop()
	pause, since := x.writes.longestPause()
	t.Logf("%d requests, %d images acknowledged; none for at most %s, from %s on",
		x.asked.Load(), x.writes.images, pause.Round(time.Millisecond), since.UTC().Format("15:04:05.000"))
	x.checkFinalState(x.worker(99, seed))
}

// setting reads a setting from the environment.
func setting[T any](t *testing.T, name string, parse func(string) (T, error), otherwise T) T {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	v, err := parse(s)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return v
}
