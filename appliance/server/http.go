package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/tls"
)

// Limits of the HTTP servers. A whole body has no time limit, because a large blob takes hours over a slow connection.
// A header may take long if a whole site starts at once.
const (
	headerTimeout, idleTimeout = time.Minute, 2 * time.Minute
	headerBytesMax             = 64 << 10
)

// HTTPServer returns a server for h, with the limits and the traces of this node.
func (s *Server) HTTPServer(h http.Handler) *http.Server {
	h = s.Storage.Awake(h)
	return &http.Server{
		Handler: s.Settings.Traces.Handler(h, Route), ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: headerBytesMax, ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
		ConnContext: tls.ConnContext, ConnState: s.Traffic.ConnState, BaseContext: sockets.BaseContext(s.Settings.Network),
	}
}

// ServeScrapers answers scrapers and probes until the caller calls stop. The caller must do that after the last request
// is done, because the public address answers no probes while it drains. l may be nil.
func (s *Server) ServeScrapers(l net.Listener, metrics *prometheus.Registry) (stop func() error) {
	if l == nil {
		return func() error { return nil }
	}
	srv := s.HTTPServer(s.ForScrapers(metrics))
	done := make(chan error, 1)
	go func() { done <- srv.Serve(l) }() // ends with stop
	return func() error {
		err := srv.Close()
		if served := <-done; !errors.Is(served, http.ErrServerClosed) {
			err = errors.Join(err, fmt.Errorf("serve scrapers: %w", served))
		}
		return err
	}
}
