package cluster

import (
	"context"
	"errors"
	"sync"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
)

// errCatchingUp is the response of a new member that does not have all metadata yet.
var errCatchingUp = errors.New("the node is catching up with the metadata")

func catchingUpSentinel() peer.Sentinel {
	return peer.Sentinel{Code: "catching-up", Err: errCatchingUp}
}

// answerCatchingUp responds to the other nodes with errCatchingUp until stop. Otherwise their polls would time out as
// behind a firewall. It begins after a pause, because most joins end before a poll does.
func (c *Cluster) answerCatchingUp(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { // ends with stop
		if c.Peers == nil || !wait.For(ctx, pollTimeout/2) {
			return
		}
		s := peer.Server(peer.Refusing(catchingUpSentinel(), func() string { return "try again later" }), c.Log)
		context.AfterFunc(ctx, func() { _ = s.Close() })
		_ = s.Serve(c.Peers.BootstrapListener()) // the join does not depend on it
	})
	return func() {
		cancel()
		serving.Wait()
	}
}
