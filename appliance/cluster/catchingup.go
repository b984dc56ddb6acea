package cluster

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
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

// CatchingUp returns the servers that lack entries, and respond to heartbeats but not to polls.
// Only the leader knows any.
func (c *Cluster) CatchingUp() (servers []string) {
	applied := c.Node.Status().AppliedIndex
	for _, m := range c.Node.Members() {
		polled := c.statusOf(m.ID)
		silent := polled.cause != nil || polled.At.IsZero()
		quiet := time.Since(m.LastContact)
		heard := quiet < pollEvery || !m.Voter && quiet < seenWithin
		if silent && heard && m.LastIndex < applied {
			servers = append(servers, m.ID)
		}
	}
	return servers
}

// explainByCatchingUp returns a better cause of a failed poll, or else err. While entries fill a thin link, a new
// connection takes longer than a poll. And a new member closes its connections when it has caught up.
func (c *Cluster) explainByCatchingUp(n meta.Node, err error) error {
	servers := c.CatchingUp()
	if leader, _ := c.Leader(); !c.PollFailed(leader.ID) {
		told, _ := c.LastStatus(leader.ID)
		servers = append(servers, told.catchingUp...)
	}
	timeout := errors.Is(err, context.DeadlineExceeded)
	if timeout && slices.Contains(servers, n.Server) {
		return errCatchingUp
	}
	before, polled := c.LastStatus(n.ID)
	justJoined := !polled && c.Clock.Now().Sub(n.Joined) < seenWithin // the leader has just tried its address
	wasCatchingUp := before.cause != nil && *before.cause == catchingUpCause()
	if (timeout || errors.Is(err, io.EOF)) && (justJoined || wasCatchingUp) {
		return tls.ErrBusy // only for this poll
	}
	return err
}
