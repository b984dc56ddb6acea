package cache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// errNothingToEvict is returned if the disks are too full, and everything on them must stay.
var errNothingToEvict = errors.New("nothing more can be evicted: the rest was pushed or imported, " +
	"is selected by a mirror or in use, was pulled in the last minute, or its upstream is offline or unreachable")

// An evictionRun frees space on some nodes, once. One goroutine uses it; mu guards what concurrent questions to
// upstreams share.
type evictionRun struct {
	evictor *Evictor
	rooms   map[meta.NodeID]peer.Excess // what still has to be freed, by node
	done    int64                       // evicted blobs
	freed   int64                       // evicted bytes; each blob counts once

	mu            sync.Mutex
	unresponsive  map[string]bool      // upstream repositories that did not answer
	lastCopies    map[uint64]time.Time // see [Evictor]
	lastCopyBytes int64                // size of the last copies among the blobs of the latest listing
}

// run evicts blobs page by page, until there is enough room or nothing more to evict.
func (e *evictionRun) run(ctx context.Context) error {
	e.evictor.pulls.forgetAfter(e.evictor.cfg.Now())
	for len(e.rooms) > 0 {
		done, mute, lacking := e.done, len(e.unresponsive), len(e.lastCopies)
		all, err := e.candidates(ctx)
		if err != nil {
			return err
		}
		if err := e.evictPage(ctx, all); err != nil {
			return err
		}
		if e.done == done && len(e.unresponsive) == mute && len(e.lastCopies) == lacking {
			return e.nothingToEvictError()
		}
	}
	return nil
}

// candidates returns the next page of blobs. It reads again what must stay, because a run can take minutes.
func (e *evictionRun) candidates(ctx context.Context) ([]meta.Evictable, error) {
	used, err := e.evictor.cfg.GC.Unevictable(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot evict cached blobs: %w", err)
	}
	e.lastCopyBytes = 0
	return e.evictor.cfg.Meta.Evictable(ctx, meta.Evictables{
		Nodes: slices.Collect(maps.Keys(e.rooms)), Most: evictPage,
		May: e.evictable, Pulled: e.evictor.pulls.last, InUse: used,
		Skip: e.newSkip(),
	})
}

// newSkip returns the function that skips blobs in one listing. A blob that was just pulled must wait. A protected blob
// stays if the blobs before it are enough, including those that wait.
func (e *evictionRun) newSkip() func(meta.Evictable) bool {
	young := e.evictor.cfg.Now().Add(-evictYoung)
	rooms := maps.Clone(e.rooms)
	return func(b meta.Evictable) bool {
		if _, last := e.lastCopies[b.ID]; last {
			e.lastCopyBytes += b.Size
			return true
		}
		if needed := makeRoom(rooms, b); b.Protected && !needed {
			return true
		}
		return b.Used.After(young)
	}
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

// nothingToEvictError returns errNothingToEvict with the next steps. If the cluster has several nodes, the error names
// the nodes that are too full.
func (e *evictionRun) nothingToEvictError() error {
	err := fmt.Errorf("%w; an administrator can run skerry disk to see what frees space", errNothingToEvict)
	if e.lastCopyBytes > 0 {
		err = fmt.Errorf("%s of cached images are kept because their upstreams no longer have them; "+
			"skerry prune --dry-run shows which of them the pruner deletes; %w", human.Size(e.lastCopyBytes), err)
	}
	if e.evictor.cfg.Nodes.SingleNode() {
		return err
	}
	full := slices.DeleteFunc(e.evictor.cfg.Meta.Nodes(), func(n meta.Node) bool { return e.rooms[n.ID] == peer.Excess{} })
	return fmt.Errorf("%s: %w", strings.Join(cluster.Names(full), ", "), err)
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
// upstream, and the upstream must respond.
func (e *evictionRun) evictable(repo meta.RepoName, from meta.Origin) bool {
	c, _ := e.evictor.cache.cached(repo)
	return e.evictor.AppliesTo(repo) && sameRepository(c.At, from) && !e.unresponsive[from.Name]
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

// upstreamHas reports whether the upstream at still has b. If it does not, b is noted as a last copy.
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
		e.mu.Lock()
		defer e.mu.Unlock()
		e.lastCopies[b.ID] = time.Now()
		e.lastCopyBytes += b.Size
	default:
		e.mu.Lock()
		defer e.mu.Unlock()
		e.unresponsive[at.Name] = true
	}
	return false
}

// evict evicts blobs on all nodes.
func (e *evictionRun) evict(ctx context.Context, all []meta.Evictable) error {
	e.evictor.cache.recordEvictedPulls(ctx, all)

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
