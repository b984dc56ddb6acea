package daemon

import (
	"log/slog"
	"math"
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

func TestASmallLimitLeavesRoomForThePageCache(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		live  int
		limit int64
		want  int
	}{
		{8 * mib, math.MaxInt64, 300},
		{8 * mib, 80 * mib, 300},
		{20 * mib, math.MaxInt64, 120},
		{20 * mib, 80 * mib, 100},
		{32 * mib, 80 * mib, growthPercent},
		{60 * mib, 80 * mib, growthPercent},
	} {
		if got := heapGrowth(c.live, 0, c.limit); got != c.want {
			t.Errorf("%d MiB may grow by %d %% under a limit of %d MiB, want %d %%", c.live/mib, got, c.limit/mib, c.want)
		}
	}
}
