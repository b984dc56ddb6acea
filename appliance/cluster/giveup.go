package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"skerry.dev/skerry/appliance/cluster/bootstrap"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
)

// ErrGivenUp is returned by [Cluster.Open] and [Cluster.Run] if this node gives up its unused registry. The caller must
// close all parts, call [Cluster.SetAside], and open the data directory again. The node then joins like a new one.
var ErrGivenUp = errors.New("this registry was never used, so the node leaves it to join its peers")

// openUnused ends the start of a node that may have an unused registry. With a valid join token, it returns
// [ErrGivenUp].
func (c *Cluster) openUnused(ctx context.Context) error {
	if err := c.checkUnusedMark(); err != nil {
		return err
	}
	if c.unused.exists.Load() && c.asksPeers() {
		c.beginWait()
		c.splitCheck.Store(&splitCheck{yields: errNotLooked, ended: make(chan struct{})})
	}
	if c.Peers == nil || c.Member != nil || c.Settings.Join == "" {
		return nil
	}
	if !c.unused.exists.Load() {
		return errUsed(c.Settings)
	}
	err := c.askWithToken(ctx, func(dial peer.Dial, token peer.Token) error {
		return peer.CheckToken(ctx, dial, token, PeerErrors()...)
	})
	if err != nil {
		return fmt.Errorf("join the cluster of %s: %w", c.Settings.Join, err)
	}
	if done, err := c.giveUpRegistry(); !done {
		return errors.Join(errUsed(c.Settings), err)
	}
	return ErrGivenUp
}

// giveUpLoop asks the peers for as long as this registry is unused. It returns [ErrGivenUp] if another one must stay.
// If this one stays, it ends the wait of the node.
func (c *Cluster) giveUpLoop(ctx context.Context) error {
	peers := bootstrap.New(bootstrap.Config{
		Peers: c.Settings.Peers.Addresses, Log: c.Log, Resolve: c.lookup, Meet: c.sendHello,
	})
	for next := c.asksPeers(); next && c.unused.exists.Load(); next = wait.For(ctx, joinAgain) {
		sights := peers.Probe(ctx)
		own, err := c.ownHello()
		if err != nil || !own.Unused || ctx.Err() != nil { // the status reports the metadata
			continue
		}
		leave, why := bootstrap.DecideUnused(own, sights)
		switch w := c.peerWait.Load(); {
		case leave:
			if done, _ := c.giveUpRegistry(); done { // after an error, the next round tries again
				return ErrGivenUp
			}
		case w == nil: // a node that serves does not begin to wait again
		case why == "":
			c.endWait()
		default:
			w.cause.Store(&why)
			peers.SetMessage(ctx, why)
		}
	}
	return nil
}

// SetAside moves the registry out of the way if this node has given it up. The data directory must still be locked,
// and all else must be closed. Further calls do nothing.
func (c *Cluster) SetAside() error {
	if !c.unused.givenUp.Load() || !c.unused.exists.Swap(false) {
		return nil
	}
	name, err := c.Dir.SetAside()
	if err != nil {
		return err
	}
	c.Log.Warn("unused registry set aside; its CA and its admin password no longer work",
		"dir", filepath.Join(c.Dir.Origin, name))
	return nil
}
