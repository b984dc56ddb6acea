package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/cluster/bootstrap"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/tls"
)

// forms reports whether this node has to find or found its cluster with the help of its peers.
func (c *Cluster) forms() bool {
	return len(c.Settings.Peers.Addresses) > 0 && c.Member == nil && !founded(c.Dir)
}

// form lets a new data directory join the cluster of its peers. If no peer has a cluster yet, the nodes found one
// together.
func (c *Cluster) form(ctx context.Context) error {
	r := bootstrap.New(bootstrap.Config{
		Self: peer.Hello{
			Server: c.Server, Name: c.Settings.Node, Witness: c.Settings.Witness, Expect: c.Settings.Peers.Expected(),
		},
		Peers: c.Settings.Peers.Addresses, Log: c.Log, Resolve: c.lookup,
		Waiting: func(why string) { c.Waiting(ctx, "its peers: "+why) },
		Meet:    c.sendHello,
	})
	defer c.answer(r.Hello)()
	c.Log.InfoContext(ctx, "looking for a cluster",
		"peers", c.Settings.Peers.Addresses, "expect", c.Settings.Peers.Expected())
	c.Waiting(ctx, "its peers "+strings.Join(c.Settings.Peers.Addresses, ", "))
	for {
		members, err := r.Next(ctx)
		if err != nil {
			return fmt.Errorf("look for a cluster: %w", err)
		}
		if members == nil {
			c.Log.InfoContext(ctx, "founding a new cluster with all peers")
			return markFounder(c.Dir)
		}
		admission, err := c.joinAny(ctx, members)
		if err == nil {
			return c.saveMembership(ctx, admission)
		}
		if errors.Is(err, errOldPeer) {
			return fmt.Errorf("join the cluster: %w", err)
		}
		if errors.Is(err, ErrNodeRemoved) {
			return fmt.Errorf("join the cluster: %w; give this node a new data directory", err)
		}
		r.SetMessage(ctx, "cannot join yet: "+err.Error())
		if !wait.For(ctx, joinAgain) {
			return errors.Join(ctx.Err(), err)
		}
		_ = c.RereadSecret(ctx) // the secret may have been revoked; after an error, the last one is tried again
	}
}

// answer serves other nodes while this one has no cluster. hello may be nil. The caller must call stop.
func (c *Cluster) answer(hello func(context.Context) (peer.Hello, error)) (stop func()) {
	cfg := peer.Config{Hello: hello, Secret: c.Secret, RereadSecret: c.RereadSecret, Log: c.Log}
	s := peer.Server(peer.Handler(cfg), c.Log)
	served := make(chan error, 1)
	go func() { served <- s.Serve(c.Peers.BootstrapListener()) }() // ends with stop
	return func() {
		_ = s.Close() // an interrupted node asks again
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			c.Log.Warn("cannot respond to other nodes", "err", err)
		}
	}
}

// joinAny asks the members one after the other until one of them admits this node.
func (c *Cluster) joinAny(ctx context.Context, addresses []string) (peer.Admission, error) {
	m, err := c.applicant()
	if err != nil {
		return peer.Admission{}, err
	}
	var errs []error
	for _, address := range addresses {
		if err := c.checkReleaseAt(ctx, address); err != nil {
			return peer.Admission{}, err
		}
		admission, err := peer.JoinKnowing(ctx, dialBound(address), c.Secret(), m, PeerErrors()...)
		if err == nil {
			return admission, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", address, err))
	}
	return peer.Admission{}, errors.Join(errs...)
}

func dialBound(address string) peer.Dial {
	return func(ctx context.Context) (net.Conn, error) { return tls.DialBound(ctx, address) }
}

// Hello answers a node that looks for its cluster. It returns an error until this node is registered, because an answer
// without a cluster ID would mean that this node has no data. It returns [ErrNotMember] if this node was removed.
func (c *Cluster) Hello(context.Context) (peer.Hello, error) {
	h, err := c.ownHello()
	if err != nil {
		return h, err
	}
	if h.Cluster == "" || h.Origin.Server == "" && c.unused.exists.Load() {
		return h, errors.New("this node is not registered yet")
	}
	return h, c.AdmitPeer("", h.Server)
}
