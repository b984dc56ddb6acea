package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

// errCorrupt is the response to clients. It has no details, because no client can log in without the metadata.
var errCorrupt = errors.New("the metadata of this node is corrupt (" + string(problem.MetadataCorrupt) +
	"); ask an administrator to run skerry status on its machine")

// Repairing stands in for a node whose metadata is corrupt. The node is alive and started, but not ready, so that no
// supervisor interrupts the repair. The caller must call Close.
type Repairing struct {
	Status func() api.Status // its WriteError has the cause and the remedy
	Log    *slog.Logger

	servers []*http.Server
	serving sync.WaitGroup
}

// ServePublic responds to probes, and to all other requests with 503. l may be nil.
func (s *Repairing) ServePublic(l net.Listener) { s.serve(l, unavailable) }

// ServeMetrics is ServePublic with /metrics.
func (s *Repairing) ServeMetrics(l net.Listener, metrics http.Handler) {
	s.serve(l, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" {
			metrics.ServeHTTP(w, r)
			return
		}
		unavailable(w, r)
	})
}

// ServeLocal responds to skerry status, and rejects other commands with the cause. l may be nil.
func (s *Repairing) ServeLocal(l net.Listener) {
	s.serve(l, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != api.Prefix+"/status" {
			rejectStarting(w, r, s.Status().WriteError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(s.Status()) // the client may be gone
	})
}

// Close closes the listeners and their connections.
func (s *Repairing) Close() {
	for _, srv := range s.servers {
		_ = srv.Close() // an interrupted request would have failed anyway
	}
	s.serving.Wait()
}

func (s *Repairing) serve(l net.Listener, h http.HandlerFunc) {
	if l == nil {
		return
	}
	srv := &http.Server{
		Handler: h, ReadTimeout: maintenanceTimeout, WriteTimeout: maintenanceTimeout,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
	}
	srv.SetKeepAlivesEnabled(false) // the next request may be for the repaired node
	s.servers = append(s.servers, srv)
	s.serving.Go(func() { _ = srv.Serve(l) }) // ends with Close; the repair does not depend on it
}

func unavailable(w http.ResponseWriter, r *http.Request) {
	if keepsRunning(r) {
		_, _ = fmt.Fprintln(w, "ok") // the client may be gone
		return
	}
	refuse(w, r, errCorrupt)
}
