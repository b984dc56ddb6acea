package raft

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	rpcTimeout = 10 * time.Second
	poolMax    = 3 // idle connections kept per node
)

// newTransport returns the transport to other nodes, or one without a network if there is no Listener. It does not use
// the pipeline of hashicorp/raft. If a message of the pipeline fails while two more are in progress, sender and
// receiver wait for each other for ever. The follower then gets heartbeats, but no entries. No gain of two concurrent
// messages was measurable here, because a follower processes one batch after the other.
func (n *Node) newTransport() hraft.Transport {
	address := hraft.ServerAddress(n.cfg.Address)
	if n.cfg.Listener == nil {
		_, t := hraft.NewInmemTransport(address)
		t.Connect(address, t) // for campaign
		return t
	}
	n.heartbeats = &heartbeatTransport{
		idTransport: idTransport{hraft.NewNetworkTransportWithConfig(&hraft.NetworkTransportConfig{
			Logger:                  &logger{log: n.cfg.Log, name: "transport"},
			Stream:                  newStreams(n.cfg),
			MaxPool:                 poolMax,
			MaxRPCsInFlight:         1, // see newTransport
			Timeout:                 rpcTimeout,
			MsgpackUseNewTimeFormat: true,
		})},
		applied: n.fsm.applied, tail: n.logs.tail, newest: &n.logs.newest, stall: &n.logs.stall, closing: n.closing,
		wanted: newWatermark(0), lost: newWatermark(0), asked: newWatermark(0),
		silence: 2 * n.cfg.Election, stallMax: stallElections * n.cfg.Election, screened: make(chan hraft.RPC),
		last: map[hraft.ServerID]heartbeat{}, failing: map[hraft.ServerID]time.Time{},
		told: map[hraft.ServerID]commitNotice{}, awaited: map[hraft.ServerID]uint64{},
	}
	return n.heartbeats
}

// streamLayer provides the connections to other nodes. A connection to this node itself uses no network.
type streamLayer struct {
	net.Listener
	dial func(context.Context, Server) (net.Conn, error)
	self Server
	log  *slog.Logger
	told atomic.Int64 // time of the last warning about an invalid message; see incomingConn

	accepted chan net.Conn
	failed   chan error
	done     chan struct{} // closed by Close
	close    sync.Once
}

var _ hraft.StreamLayer = (*streamLayer)(nil)

func newStreams(cfg Config) *streamLayer {
	s := &streamLayer{
		Listener: cfg.Listener, dial: cfg.Dial, self: Server{ID: cfg.NodeID, Address: cfg.Address}, log: cfg.Log,
		accepted: make(chan net.Conn), failed: make(chan error), done: make(chan struct{}),
	}
	go s.listen() // ends with Close
	return s
}

func (s *streamLayer) listen() {
	for {
		c, err := s.Listener.Accept()
		if err != nil {
			select {
			case s.failed <- err:
				if !errors.Is(err, net.ErrClosed) {
					continue
				}
			case <-s.done:
			}
			return
		}
		s.deliver(&incomingConn{Conn: c, log: s.log, told: &s.told, ending: s.done})
	}
}

// deliver passes a connection to Accept.
func (s *streamLayer) deliver(c net.Conn) {
	select {
	case s.accepted <- c:
	case <-s.done:
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case err := <-s.failed:
		return nil, err
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *streamLayer) Close() error {
	s.close.Do(func() { close(s.done) })
	return s.Listener.Close()
}

// Addr implements net.Listener. It returns the address that other nodes dial, not the one of the listener.
func (s *streamLayer) Addr() net.Addr { return nodeAddr(s.self.Address) }

// Dial implements hraft.StreamLayer. The address comes from joinIDAddress.
func (s *streamLayer) Dial(named hraft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	to := splitIDAddress(named)
	if to.ID == s.self.ID {
		ours, theirs := net.Pipe()
		go s.deliver(theirs) // ends when the connection is accepted, or with Close
		return ours, nil
	}
	// hashicorp/raft passes a timeout instead of a context.
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := s.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return &outgoingConn{Conn: c}, nil
}

// A nodeAddr is the address of a node, which other nodes resolve.
type nodeAddr string

// Network implements net.Addr.
func (nodeAddr) Network() string { return "skerry" }

// String implements net.Addr.
func (n nodeAddr) String() string { return string(n) }
