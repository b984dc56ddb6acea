package cache

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// evictLook is the pause between two checks of the disks. After an eviction the pause is evictRest, because file
	// systems take a while to report the free space.
	evictLook = time.Second
	evictRest = 15 * time.Second
	// If there is not enough to evict, each attempt reads much of the metadata for nothing. The attempts then take at most
	// 1/evictShare of the time. The pause is never longer than evictLong, because an upstream may be back.
	evictShare = 100
	evictLong  = 5 * time.Minute
	// evictYoung is how long a blob is kept after a pull, because the client may still need the rest of its image.
	evictYoung = time.Minute
	// evictPage is how many blobs are listed at once, and evictBatch is how many are evicted at once. Upstreams are asked
	// about evictAsk blobs concurrently.
	evictPage  = 1000
	evictBatch = 32
	evictAsk   = 8
)

// An Evictor makes room on full disks. It removes the least recently pulled blobs that their upstreams can provide
// again. It is safe for concurrent use.
type Evictor struct {
	cfg   *Config
	cache *Cache
	pulls lastPulls

	evicting wait.Mutex // held during an eviction; guards lastCopies
	// lastCopies has the IDs of the blobs that their upstreams lack, with the time of the response. Evictions skip these
	// blobs for evictLong.
	lastCopies map[uint64]time.Time

	mu   sync.Mutex         // guards done
	done api.EvictionStatus // by this node since it was started

	blobs, bytes prometheus.Counter
}

func newEvictor(from *Cache) *Evictor {
	return &Evictor{
		cfg: &from.Config, cache: from, lastCopies: map[uint64]time.Time{},
		blobs: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_cache_evicted_blobs_total",
			Help: "Blobs that this node evicted, on all nodes, to free space: their upstreams have them.",
		}),
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_cache_evicted_bytes_total",
			Help: "Bytes of the blobs that this node evicted, each counted once.",
		}),
	}
}

// loop frees space on the full disks of all nodes, until ctx ends. It runs on the leader alone. Two nodes that evicted
// concurrently would count blobs twice, and would evict too much.
func (v *Evictor) loop(ctx context.Context) error {
	begun := false
	pacer := wait.NewPacer(evictLook, v.cfg.Storage.Activity)
	var pause time.Duration // after an eviction
	next := func() bool {
		if pause > 0 {
			return wait.For(ctx, pause)
		}
		return pacer.Next(ctx, true)
	}
	for next() {
		pause = 0
		if v.cfg.Objects.Effective().Upstreams.Len() == 0 || v.cfg.Bucket {
			v.recordShortage(nil)
			continue
		}
		if !begun { // ignore the error for now: if a disk needs room, evict fails with it, and the status shows it
			begun = v.cfg.Meta.BeginEvictions(ctx) == nil
		}
		var err error
		if rooms := v.overfullNodes(); len(rooms) > 0 {
			began := time.Now()
			pause = evictRest
			if err = v.evict(ctx, rooms); err != nil {
				pause = min(max(evictRest, evictShare*time.Since(began)), evictLong)
			}
		}
		if ctx.Err() == nil {
			v.recordShortage(err)
		}
	}
	return nil
}

// AppliesTo reports whether repo is a cache on the disks whose upstream may be contacted.
func (v *Evictor) AppliesTo(repo meta.RepoName) bool {
	c, is := v.cache.cached(repo)
	return is && !v.cfg.Bucket && v.cache.Links.refuses(c.At.Name) == nil
}

// Excess returns how much must be evicted from this node's disk. It is 0 while the usage is below DiskSoft, and
// otherwise everything above DiskLow.
func (v *Evictor) Excess() (r peer.Excess) {
	if usage, err := v.cfg.Storage.Usage(); err == nil && usage.State >= blobstore.Soft && !v.cfg.Bucket {
		r.Bytes, r.Files = usage.Above(v.cfg.DiskLow)
	}
	return r
}

// overfullNodes returns how much must be evicted from which nodes, by their last status.
func (v *Evictor) overfullNodes() map[meta.NodeID]peer.Excess {
	all := map[meta.NodeID]peer.Excess{v.cfg.Nodes.Self(): v.Excess()}
	for _, n := range v.cfg.Nodes.Others() {
		seen, _ := v.cfg.Nodes.LastStatus(n.ID)
		if v.cfg.Nodes.Reachable(n.ID) {
			all[n.ID] = seen.Excess
		}
	}
	maps.DeleteFunc(all, func(_ meta.NodeID, r peer.Excess) bool { return r == peer.Excess{} })
	return all
}

// recordShortage records why a disk is still too full. nil clears the reason.
func (v *Evictor) recordShortage(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.done.Error = ""
	if err != nil {
		v.done.Error = err.Error()
	}
}

// add counts evicted blobs and their bytes.
func (v *Evictor) add(blobs, bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.done.Blobs += blobs
	v.done.Bytes += bytes
	v.done.Last = time.Now()
}

// Evicted returns what this node has evicted as the leader, and the error of its last attempt.
func (v *Evictor) Evicted() api.EvictionStatus {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.done
}

// Status returns what the current leader has evicted, by its last status. It returns nil if there is nothing to
// report.
func (v *Evictor) Status() *api.EvictionStatus {
	s := v.Evicted()
	if !v.cfg.Leadership.Leading() {
		s = api.EvictionStatus{}
		if n, known := v.cfg.Leadership.Leader(); known {
			seen, _ := v.cfg.Nodes.LastStatus(n.ID)
			s = api.EvictionStatus(seen.Evicted)
		}
	}
	if s == (api.EvictionStatus{}) {
		return nil
	}
	return &s
}

// evict evicts the least recently pulled blobs, until the nodes in rooms have enough free space.
func (v *Evictor) evict(ctx context.Context, rooms map[meta.NodeID]peer.Excess) error {
	if _, here := rooms[v.cfg.Nodes.Self()]; here { // remove first what was marked for deletion already
		if err := v.cfg.GC.Sweep(ctx); err != nil {
			return err
		}
		if rooms = v.overfullNodes(); len(rooms) == 0 {
			return nil
		}
	}
	return v.evictFor(ctx, rooms)
}

// evictFor evicts as much as rooms says.
func (v *Evictor) evictFor(ctx context.Context, rooms map[meta.NodeID]peer.Excess) error {
	v.evicting.Lock()
	defer v.evicting.Unlock()
	v.cfg.Nodes.LastPulls(ctx, v.pulls.merge)
	maps.DeleteFunc(v.lastCopies, func(_ uint64, asked time.Time) bool { return time.Since(asked) > evictLong })
	e := evictionRun{evictor: v, rooms: rooms, unresponsive: map[string]bool{}, lastCopies: v.lastCopies}
	err := e.run(ctx)
	if e.done > 0 {
		err = errors.Join(err, v.cfg.Storage.WatchDisk()) // so that this node keeps what it fetches from now on
		v.cfg.GC.SweepElsewhere(ctx)
		v.add(e.done, e.freed)
		v.cfg.Log.InfoContext(ctx, "cached blobs evicted", "blobs", e.done, "bytes", e.freed)
	}
	return err
}
