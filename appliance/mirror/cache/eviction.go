package cache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// errNothingToEvict is returned if the disks are too full, and everything on them must stay.
var errNothingToEvict = errors.New("nothing more can be evicted: the rest was pushed or imported, " +
	"is mirrored or in use, was pulled in the last minute, or its upstream is offline or is unreachable")

// An evictionRun frees space on some nodes, once. One goroutine uses it; mu guards what concurrent questions to
// upstreams share.
type evictionRun struct {
	evictor *Evictor
	used    meta.InUse
	rooms   map[meta.NodeID]peer.Excess // what still has to be freed, by node
	done    int64                       // evicted blobs
	freed   int64                       // evicted bytes; each blob counts once

	mu           sync.Mutex
	unresponsive map[string]bool // upstream repositories that did not answer
}

// run evicts blobs page by page, until there is enough room or nothing more to evict.
func (e *evictionRun) run(ctx context.Context) error {
	e.evictor.pulls.forgetAfter(e.evictor.cfg.Now())
	for len(e.rooms) > 0 {
		done, mute := e.done, len(e.unresponsive)
		all, err := e.evictor.cfg.Meta.Evictable(ctx, meta.Evictables{
			Nodes: slices.Collect(maps.Keys(e.rooms)), Most: evictPage,
			May: e.evictable, Pulled: e.evictor.pulls.last, InUse: e.used,
		})
		if err != nil {
			return err
		}
		young := e.evictor.cfg.Now().Add(-evictYoung)
		if at := slices.IndexFunc(all, func(b meta.Evictable) bool { return b.Used.After(young) }); at >= 0 {
			all = all[:at]
		}
		if err := e.evictPage(ctx, all); err != nil {
			return err
		}
		if e.done == done && len(e.unresponsive) == mute {
			return e.nothingToEvictError()
		}
	}
	return nil
}

// evictPage evicts candidates in batches, until there is enough room. One scan of the metadata approves all of them.
func (e *evictionRun) evictPage(ctx context.Context, all []meta.Evictable) error {
	approve := sync.OnceValue(func() error { return e.evictor.cfg.Meta.ApproveDeletion(ctx) })
	for len(all) > 0 && len(e.rooms) > 0 {
		var batch []meta.Evictable
		batch, all = e.next(all)
		batch = e.availableUpstream(ctx, batch)
		if len(batch) == 0 {
			continue
		}
		if err := approve(); err != nil {
			return err
		}
		if err := e.evict(ctx, batch); err != nil {
			return err
		}
	}
	return e.evictor.cfg.GC.Sweep(ctx)
}

// nothingToEvictError returns errNothingToEvict. If the cluster has several nodes, the error names the nodes that are
// too full.
func (e *evictionRun) nothingToEvictError() error {
	if e.evictor.cfg.Nodes.SingleNode() {
		return errNothingToEvict
	}
	full := slices.DeleteFunc(e.evictor.cfg.Meta.Nodes(), func(n meta.Node) bool { return e.rooms[n.ID] == peer.Excess{} })
	return fmt.Errorf("%s: %w", strings.Join(cluster.Names(full), ", "), errNothingToEvict)
}

// next returns the next batch of blobs that must be evicted, and the remaining blobs. It assumes that the upstreams
// have the whole batch.
func (e *evictionRun) next(all []meta.Evictable) (batch, rest []meta.Evictable) {
	rooms := maps.Clone(e.rooms)
	for n, b := range all {
		if len(rooms) == 0 || len(batch) == evictBatch {
			return batch, all[n:]
		}
		if makeRoom(rooms, b) {
			batch = append(batch, b)
		}
	}
	return batch, nil
}

// makeRoom subtracts b from the excess of the nodes that hold it. It reports whether one of these nodes needs the room.
func makeRoom(rooms map[meta.NodeID]peer.Excess, b meta.Evictable) (needed bool) {
	for _, n := range b.Holders {
		r, full := rooms[n]
		if !full {
			continue
		}
		needed = true
		r.Bytes = max(0, r.Bytes-b.Size)
		r.Files = max(0, r.Files-1)
		rooms[n] = r
		if r == (peer.Excess{}) {
			delete(rooms, n)
		}
	}
	return needed
}

// evictable reports whether the blobs that repo has from an upstream may be evicted. The repo must be a cache of that
// upstream, the upstream must be allowed to be asked, and the repo must not be mirrored ahead of pulls.
func (e *evictionRun) evictable(repo meta.RepoName, from meta.Origin) bool {
	c, is := e.evictor.cache.cached(repo)
	if !is || !sameRepository(c.At, from) || e.evictor.cache.Links.refuses(from.Name) != nil || e.unresponsive[from.Name] {
		return false
	}
	return !c.mirrored()
}

// availableUpstream returns those of the blobs that all their upstreams still have.
func (e *evictionRun) availableUpstream(ctx context.Context, all []meta.Evictable) (there []meta.Evictable) {
	has := make([]bool, len(all))
	var asking errgroup.Group
	asking.SetLimit(evictAsk)
	for n, b := range all {
		asking.Go(func() error {
			has[n] = !slices.ContainsFunc(b.From, func(at meta.Origin) bool { return !e.upstreamHas(ctx, at, b) })
			return nil
		})
	}
	_ = asking.Wait() // the functions return no errors
	for n, b := range all {
		if has[n] {
			there = append(there, b)
		}
	}
	return there
}

// upstreamHas reports whether the upstream at still has b. If it does not, b counts as pulled now, so that it is
// considered again only after all others.
func (e *evictionRun) upstreamHas(ctx context.Context, at meta.Origin, b meta.Evictable) (has bool) {
	e.mu.Lock()
	mute := e.unresponsive[at.Name]
	e.mu.Unlock()
	if mute {
		return false
	}
	from := e.evictor.cache
	err := from.Ask(ctx, at, func(r remote.Repository) (err error) {
		has, err = from.Client.Has(ctx, r, b.Digest, b.Size)
		return err
	})
	switch {
	case err == nil && has:
		return true
	case err == nil, remote.Missing(err):
		e.evictor.pulls.note(b.Digest, e.evictor.cfg.Now())
	default:
		e.mu.Lock()
		defer e.mu.Unlock()
		e.unresponsive[at.Name] = true
	}
	return false
}

// evict evicts blobs on all nodes.
func (e *evictionRun) evict(ctx context.Context, all []meta.Evictable) error {
	ids := make([]uint64, 0, len(all))
	for _, b := range all {
		ids = append(ids, b.ID)
	}
	blobs, bytes, err := e.evictor.cfg.Meta.Evict(ctx, ids)
	e.done, e.freed = e.done+blobs, e.freed+bytes
	for _, b := range all { // includes blobs that were pushed meanwhile; the next check corrects that
		makeRoom(e.rooms, b)
	}
	e.evictor.blobs.Add(float64(blobs))
	e.evictor.bytes.Add(float64(bytes))
	return err
}
