package daemon

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestTheCollectorKnowsTheLimitOfTheCgroup(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	const untouched = math.MaxInt64
	for _, c := range []struct {
		name, variable string
		cgroup         memlimit.Provider
		want           int64
	}{
		{"no limit", "", func() (uint64, error) { return 0, memlimit.ErrNoLimit }, untouched},
		{"a limit", "", memlimit.Limit(3 << 30), 2 << 30},
		{"GOMEMLIMIT", "1GiB", memlimit.Limit(3 << 30), untouched},
	} {
		t.Setenv("GOMEMLIMIT", c.variable)
		limitHeap(t.Context(), slog.New(slog.DiscardHandler), c.cgroup)
		if got := debug.SetMemoryLimit(untouched); got != c.want {
			t.Errorf("%s: %d bytes, want %d", c.name, got, c.want)
		}
	}
}

func TestALargeHeapDoesNotDouble(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	t.Setenv("GOGC", "")
	paceHeap()
	live := make([]byte, 20*growthBytes)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for late := time.After(time.Minute); ; {
		runtime.GC()
		if metrics.Read(percent); percent[0].Value.Uint64() <= growthPercent+5 {
			break
		}
		select {
		case <-late:
			t.Fatalf("a heap of %d MB may grow by %d %%", len(live)>>20, percent[0].Value.Uint64())
		case <-time.After(10 * time.Millisecond):
		}
	}
	runtime.KeepAlive(live)
}

func TestOnlyAnIdleHeapIsPacedByALimit(t *testing.T) {
	const configured = 1 << 40
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(configured))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	random := rand.New(rand.NewPCG(1, 2))
	pauses := []time.Duration{time.Second, time.Minute, 2 * time.Minute, time.Hour}
	p := heapPacer{collected: time.Now()}
	var earlier time.Duration
	for range 200 {
		pause := pauses[random.IntN(len(pauses))]
		started := random.IntN(10) == 0
		p.started.Store(started)
		p.pace(p.collected.Add(pause))
		if started {
			earlier, pause = time.Hour, time.Hour
		}
		idle := min(earlier, pause) >= 2*time.Minute
		if limit := debug.SetMemoryLimit(-1); limit > configured || (limit < configured) != idle {
			t.Fatalf("after pauses of %v and %v, the limit is %d", earlier, pause, limit)
		}
		if !idle && bytesOf("/gc/gogc:percent") < growthPercent {
			t.Fatalf("after pauses of %v and %v, nothing starts a collection", earlier, pause)
		}
		earlier = pause
	}
}
