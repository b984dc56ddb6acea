package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/meta"
)

// Config has what a [Server] needs. All fields are required.
type Config struct {
	Settings config.Config
	Live     *config.Live
	Log      *slog.Logger
	Cluster  *cluster.Cluster
	Objects  *objects.Objects
	Storage  *storage.Store
	GC       *gc.Collector
	Access   *access.Control
	Meta     *meta.Store
	Traffic  *Traffic

	Reopening <-chan struct{}           // closed when the node is about to reopen with another storage
	Queue     func(ctx context.Context) // lets new clients wait if the node reopens, and returns at once otherwise
}

// A Server decides which requests the registry accepts, and answers the probes. It is safe for concurrent use.
type Server struct {
	Config
	opened  time.Time
	closing atomic.Bool   // the node stops or reopens, and accepts no new requests
	closed  chan struct{} // closed with closing
	limits  requestLimiters
}

// New returns a Server that accepts requests.
func New(cfg Config) *Server {
	return &Server{Config: cfg, opened: time.Now(), closed: make(chan struct{})}
}

// Closing returns a channel that is closed when the node accepts no new requests. Answers without an end must end then.
func (s *Server) Closing() <-chan struct{} { return s.closed }

// refuseNew accepts no new requests from now on.
func (s *Server) refuseNew() {
	if !s.closing.Swap(true) {
		close(s.closed)
	}
}

// ObjectsChanged applies the limits of a changed Config object.
func (s *Server) ObjectsChanged(before, now *objects.Effective) {
	s.limits.set(before.Config, now.Config)
}
