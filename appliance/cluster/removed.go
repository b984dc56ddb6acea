package cluster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore/durable"
)

// A node that was removed while it was down never gets that entry of the log. It only learns of the removal when a peer
// rejects its connection. A file keeps this for later starts: it has the server IDs of this node and of that peer.

// A removalNotice is the report of a peer that this node was removed. It is safe for concurrent use.
type removalNotice struct {
	by atomic.Pointer[string] // the server ID of the peer; nil if there is no report

	mu    sync.Mutex // held while by and the file are changed; guards saved
	saved bool
}

// Removed reports whether this node knows that it was removed from its cluster. It reads only memory.
func (c *Cluster) Removed() bool { return c.gone(c.Server) || c.rejectedAsRemoved() }

// gone reports whether the metadata has the removal of a server.
func (c *Cluster) gone(server string) bool { return c.AdmitPeer("", server) != nil }

// rejectedAsRemoved reports whether a member has rejected this node as removed. The report counts until that member
// is itself removed here, as by [Recover].
func (c *Cluster) rejectedAsRemoved() bool {
	by := c.removal.by.Load()
	return by != nil && !c.gone(*by) && len(c.Others()) > 0
}

// noteRemoval records that a server has rejected this node as removed.
func (c *Cluster) noteRemoval(ctx context.Context, by string) {
	r := &c.removal
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.gone(by) {
		return
	}
	if r.by.CompareAndSwap(nil, &by) {
		c.Log.ErrorContext(ctx, "this node was removed from the cluster, serving only the local socket", "server", by)
	}
	if r.saved {
		return
	}
	if err := c.Dir.Write(datadir.Removed, c.Server+"\n"+*r.by.Load()+"\n"); err != nil { // the next poll tries again
		c.Log.WarnContext(ctx, "cannot save the removal of this node", "err", err)
		return
	}
	r.saved = true
}

// loadRemoval reads the file. A corrupt or unreadable file counts as the report of an unknown peer.
func (c *Cluster) loadRemoval() {
	b, err := os.ReadFile(c.Dir.Join(datadir.Removed))
	self, by, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	if !errors.Is(err, fs.ErrNotExist) && !datadir.IsOtherNode(self, c.Server) {
		c.removal.by.Store(&by)
	}
}

// forgetRemoval deletes a report that no longer counts, so that it does not count again when other nodes join.
func (c *Cluster) forgetRemoval(ctx context.Context) {
	r := &c.removal
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by.Load() == nil || c.rejectedAsRemoved() {
		return
	}
	r.by.Store(nil)
	r.saved = false
	if err := durable.Remove(c.Dir.Join(datadir.Removed)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.Log.WarnContext(ctx, "cannot delete the record of an earlier removal", "err", datadir.NamedError(err))
	}
}

// RemovalProblems returns the problem of a removed node. It reads only memory.
func (c *Cluster) RemovalProblems() []problem.Problem {
	if !c.Removed() {
		return nil
	}
	name := c.Settings.Node
	return problem.NodeRemoved.If(name + " was removed from the registry, and is not ready. " +
		"See skerry manual cluster-repair#fenced-nodes. " + c.wipeRemedy(name))
}
