package daemon

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// FollowMemoryLimit makes a command keep to the memory limit of its cgroup, as a server does.
func FollowMemoryLimit(ctx context.Context) {
	limitHeap(ctx, slog.New(slog.DiscardHandler), memlimit.FromCgroup)
}

// limitHeap gives the garbage collector the memory limit of the cgroup, which Go does not read by itself. GOMEMLIMIT
// takes precedence.
func limitHeap(ctx context.Context, log *slog.Logger, cgroupLimit memlimit.Provider) {
	limit, err := cgroupLimit()
	if err != nil || os.Getenv("GOMEMLIMIT") != "" { // most errors mean that there is no limit
		return
	}
	share := int64(limit / 3 * 2) //nolint:gosec // the rest is for sockets, the program itself and the page cache
	debug.SetMemoryLimit(share)
	log.InfoContext(ctx, "memory is limited", "cgroup_bytes", limit, "go_bytes", share)
}

// By default, Go collects garbage when the heap has doubled. That is too often for the few megabytes of an idle
// registry: under load, the collector would run twenty times a second and take a fifth of the CPU. And it is too rare
// for thousands of connections, whose memory would double. So the heap may grow by growthBytes less the
// stacks, which are mostly those of connections, but at least by growthPercent.
//
// Near the memory limit, garbage displaces the program's own pages from the page cache, and requests wait for the disk.
// So beyond half of Go's limit, the heap grows only by growthPercent.
const (
	growthBytes   = 24 << 20
	growthPercent = 25
	liveLeast     = 4 << 20 // Go takes a smaller heap for one of this size
)

// paceHeap sets how far the heap may grow, now and after each collection, until the process ends. GOGC takes
// precedence.
func paceHeap() {
	if os.Getenv("GOGC") != "" {
		return
	}
	sizes := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/scan/globals:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
	}
	metrics.Read(sizes)
	size := func(i int) int { return int(sizes[i].Value.Uint64()) } //nolint:gosec // no memory is that large
	live, stacks := size(0)+size(1)+size(2), size(3)
	debug.SetGCPercent(heapGrowth(live, stacks, debug.SetMemoryLimit(-1)))
	// The next collection finds this value unreachable. A smaller one could share its memory with a value that lives.
	// A cleanup would run only when all garbage is swept, which under load is just before the collection after that.
	runtime.SetFinalizer(new([32]byte), func(*[32]byte) { paceHeap() })
}

// heapGrowth returns by how many percent the live heap may grow. All arguments are bytes.
func heapGrowth(live, stacks int, limit int64) int {
	growth := int(min(growthBytes, limit/2-int64(live)))
	return max(growthPercent, 100*(growth-stacks)/max(live, liveLeast))
}
