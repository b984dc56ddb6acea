package replicate

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/meta"
)

// censusShare limits the time spent counting. A count is reused for censusShare times its duration.
const censusShare = 20

// A Group is the blobs that have the same holders.
type Group struct {
	Holders []meta.NodeID
	Blobs   int
}

// A groupsCache is the last result of [Replicator.Groups].
type groupsCache struct {
	mu      sync.Mutex // held during a count
	groups  []Group
	nodes   []meta.Node
	young   bool            // blobs of running pushes were left out
	changed <-chan struct{} // closed by the first change of the metadata since
	rests   time.Time       // until then, only a change of the nodes starts another count
}

// current reports whether the last count can be reused.
func (c *groupsCache) current(nodes []meta.Node) bool {
	stale := c.young
	select {
	case <-c.changed:
		stale = true
	default:
	}
	return slices.Equal(nodes, c.nodes) && (!stale || time.Now().Before(c.rests))
}

// Groups counts the blobs by their holders, which shows the nodes that pulls depend on. The caller must not change the
// result. It has only the blobs that are worth waiting for:
//
//   - none that no node holds
//   - none whose push still waits for the second copy
//   - none at all if the nodes cannot keep a second copy, or share a bucket
func (r *Replicator) Groups(ctx context.Context) ([]Group, error) {
	v := r.currentView()
	if r.alone() || v.rule.Copies < 2 {
		return nil, nil
	}
	c := &r.groupsCache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current(v.nodes) {
		return c.groups, nil
	}
	begun, changed := time.Now(), r.cfg.Meta.Changed()
	groups, young, err := r.countGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("count copies: %w", err)
	}
	c.groups = groups
	c.nodes = v.nodes
	c.young = young
	c.changed = changed
	c.rests = time.Now().Add(censusShare * time.Since(begun))
	if r.Report().Short == 0 && slices.ContainsFunc(groups, func(g Group) bool { return len(g.Holders) == 1 }) {
		r.Rescan() // a hint was lost, and the next scan may be an hour away
	}
	return groups, nil
}

// countGroups reads all blobs. young reports whether it has left out blobs of running pushes.
func (r *Replicator) countGroups(ctx context.Context) (groups []Group, young bool, err error) {
	index := map[string]int{}
	var key []byte
	for after := uint64(0); ctx.Err() == nil; {
		page, err := r.cfg.Meta.CopiesAfter(after, scanPage)
		if err != nil || len(page) == 0 {
			return groups, young, err
		}
		after = page[len(page)-1].ID
		for _, c := range page {
			pushing := len(c.Holders) == 1 && !older(c.Created, r.cfg.SoftPatience)
			young = young || pushing
			if pushing || len(c.Holders) == 0 {
				continue
			}
			key = key[:0]
			for _, id := range c.Holders {
				key = binary.BigEndian.AppendUint16(key, uint16(id))
			}
			if _, known := index[string(key)]; !known {
				index[string(key)] = len(groups)
				groups = append(groups, Group{Holders: c.Holders})
			}
			groups[index[string(key)]].Blobs++
		}
	}
	return nil, false, ctx.Err()
}
