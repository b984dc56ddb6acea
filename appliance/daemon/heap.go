package daemon

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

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
const (
	growthBytes   = 24 << 20
	growthPercent = 25
	liveLeast     = 4 << 20 // Go takes a smaller heap for one of this size
)

// Go also collects every two minutes, which would be most of the CPU time of an idle node. It does not if only a memory
// limit starts collections. So after idleAfter rare collections in a row, which have emptied the pools, a limit allows
// idleGrowthBytes more memory. The first collection that is not rare restores the normal pace.
const (
	rareAfter       = 100 * time.Second
	idleAfter       = 2
	idleGrowthBytes = 6 << 20
)

// A heapPacer sets how far the heap may grow until the next collection.
type heapPacer struct {
	started atomic.Bool // the next collection is that of endStart

	collected time.Time
	rare      int   // collections in a row that came rareAfter or later
	limit     int64 // the memory limit to restore; 0 unless the process is idle
}

// paceHeap paces the heap now and after each collection, until the process ends. GOGC takes precedence.
func paceHeap() *heapPacer {
	p := &heapPacer{collected: time.Now()}
	if os.Getenv("GOGC") == "" {
		p.follow()
	}
	return p
}

// endStart returns the memory that only the start has needed. Then the process counts as idle.
func (p *heapPacer) endStart() {
	p.started.Store(true)
	debug.FreeOSMemory()
	returnProgramPages()
}

func (p *heapPacer) follow() {
	p.pace(time.Now())
	// The next collection finds this value unreachable. A smaller one could share its memory with a value that lives.
	// A cleanup would run only when all garbage is swept, which under load is just before the collection after that.
	runtime.SetFinalizer(new([32]byte), func(*[32]byte) { p.follow() })
}

func (p *heapPacer) pace(now time.Time) {
	p.rare++
	if now.Sub(p.collected) < rareAfter {
		p.rare = 0
	}
	if p.started.Swap(false) {
		p.rare = idleAfter
	}
	p.collected = now
	switch {
	case p.rare < idleAfter:
		live := bytesOf("/gc/heap/live:bytes", "/gc/scan/stack:bytes", "/gc/scan/globals:bytes")
		stacks := bytesOf("/memory/classes/heap/stacks:bytes")
		debug.SetGCPercent(int(max(growthPercent, 100*(growthBytes-stacks)/max(live, liveLeast))))
		if p.limit != 0 {
			debug.SetMemoryLimit(p.limit)
			p.limit = 0
		}
	case p.limit == 0:
		used := bytesOf("/memory/classes/total:bytes") - bytesOf("/memory/classes/heap/released:bytes")
		p.limit = debug.SetMemoryLimit(-1)
		debug.SetMemoryLimit(min(p.limit, used+idleGrowthBytes))
		debug.SetGCPercent(-1)
	}
}

// bytesOf returns the sum of some metrics of the runtime.
func bytesOf(names ...string) (sum int64) {
	samples := make([]metrics.Sample, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	metrics.Read(samples)
	for _, s := range samples {
		sum += int64(s.Value.Uint64()) //nolint:gosec // no memory is that large
	}
	return sum
}
