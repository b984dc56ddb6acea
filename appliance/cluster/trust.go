package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/tls"
)

// ErrAlone is the error of requests that need other nodes, if they cannot connect to this one.
var ErrAlone = errors.New("other nodes cannot connect to this one because it serves no TLS; " +
	"set peer-listen, or set tls to self")

// enter identifies this node, joins a cluster if the settings ask for it, and accepts connections of other nodes. It
// must not need the metadata, which may only arrive later.
func (c *Cluster) enter(ctx context.Context) (err error) {
	if err := c.loadIdentity(ctx); err != nil || c.Offline {
		return err
	}
	if c.address, c.guessed, err = c.advertised(); err != nil {
		return err
	}
	if found := JoinConflicts(c.Settings); len(found) > 0 {
		return found[0]
	}
	if err := c.openUnusedMark(); err != nil {
		return err
	}
	if !c.Settings.HasPeerPort() {
		return nil
	}
	if err := c.loadSecret(ctx); err != nil {
		return err
	}
	return c.openTrust(ctx)
}

// openTrust accepts connections of other nodes. If this node has to find its cluster first, openTrust does that, and
// returns with the CA of that cluster in force.
func (c *Cluster) openTrust(ctx context.Context) (err error) {
	if err := c.Dir.CheckNodeID(c.Server); err != nil {
		return err
	}
	var find func(context.Context) error
	switch {
	case c.joins():
		find = c.join
	case c.forms():
		find = c.form
	}
	dir, err := c.Dir.Sub(datadir.TLS)
	if err != nil {
		return fmt.Errorf("open trust between nodes: %w", err)
	}
	c.Peers, err = tls.OpenPeers(tls.PeersConfig{
		Dir: dir, KeyFile: c.Dir.Join(datadir.NodeKey), Bootstrap: find != nil, Server: c.Server, Log: c.Log,
		Admit: c.AdmitPeer, Address: c.expectedAt, Now: c.Clock.Wall, Network: c.Settings.Network,
	})
	if err != nil {
		return fmt.Errorf("open trust between nodes: %w", err)
	}
	c.loadNodeKeys(ctx)
	c.Client = peer.NewClient(peer.ClientConfig{Dial: c.dialPeer, Errors: PeerErrors(), Log: c.Log})
	if c.Settings.PeerListen != "" {
		if _, err := c.Peers.Listen(ctx, "tcp", c.Settings.PeerListen); err != nil {
			return fmt.Errorf("listen for other nodes: %w", err)
		}
	}
	if c.Settings.TLS != config.TLSOff {
		c.Listener = c.Peers.Wrap(c.Listener)
	}
	if find == nil {
		return nil
	}
	if err := find(ctx); err != nil {
		return err
	}
	if err := c.Peers.FinishBootstrap(); err != nil {
		return fmt.Errorf("open trust between nodes: %w", err)
	}
	return nil
}

// AdmitPeer returns [ErrNotMember] if the server was removed from the cluster. It accepts unknown servers, because they
// may have joined just now.
func (c *Cluster) AdmitPeer(_, server string) error {
	db := c.known.Load()
	if db == nil {
		return nil // this node is starting, and refuses what it cannot answer yet
	}
	if n, err := db.Node(server); err == nil && n.Gone() {
		return ErrNotMember
	}
	return nil
}

// PeerErrors returns the errors that nodes send to each other by code. The codes must not change.
func PeerErrors() []peer.Sentinel {
	return []peer.Sentinel{
		{Code: "no-leader", Err: raft.ErrNoLeader},
		{Code: "unknown-fate", Err: raft.ErrOutcomeUnknown},
		{Code: "full", Err: raft.ErrFull, Status: http.StatusInsufficientStorage},
		{Code: "stopped", Err: raft.ErrStopped},
		{Code: "closed", Err: raft.ErrClosed},
		{Code: "too-large", Err: raft.ErrTooLarge, Status: http.StatusRequestEntityTooLarge},
		{Code: "blob-unknown", Err: blobstore.ErrNotFound, Status: http.StatusNotFound},
		{Code: "level", Err: meta.ErrLevel, Status: http.StatusConflict},
		{Code: "address-in-use", Err: raft.ErrAddressInUse, Status: http.StatusConflict},
		{Code: "removed", Err: ErrNodeRemoved, Status: http.StatusForbidden},
		{Code: "pinned", Err: blobstore.ErrPinned, Status: http.StatusConflict},
		{Code: "place", Err: meta.ErrPlace, Status: http.StatusConflict},
		{Code: "in-use-unknown", Err: usage.ErrUnknown},
		corruptSentinel(),
		catchingUpSentinel(),
	}
}

// ErrNodeRemoved is the answer to a server that asks to join after it was removed from the cluster.
var ErrNodeRemoved = errors.New("the node was removed from the cluster")

// PeerOf returns the address of n for the client.
func PeerOf(n meta.Node) peer.Node { return peer.Node{Server: n.Server, Address: n.Address} }

// addressOf returns the address of a server in the metadata. It returns "" if the server is unknown or was removed, or
// if the metadata is not open yet.
func (c *Cluster) addressOf(server string) string {
	db := c.known.Load()
	if db == nil {
		return ""
	}
	n, err := db.Node(server)
	if err != nil || n.Gone() {
		return ""
	}
	return n.Address
}
