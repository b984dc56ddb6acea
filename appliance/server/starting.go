package server

import (
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"skerry.dev/skerry/appliance/api"
)

// Starting stands in for the control API while a start waits. It rejects each request with the reason.
type Starting struct {
	message atomic.Pointer[string]
	server  *http.Server
	serving sync.WaitGroup
}

// NewStarting serves l until Close.
func NewStarting(l net.Listener, message string) *Starting {
	s := new(Starting)
	s.Set(message)
	s.server = &http.Server{
		Handler: http.HandlerFunc(s.reject), ReadTimeout: maintenanceTimeout, WriteTimeout: maintenanceTimeout,
	}
	s.serving.Go(func() { _ = s.server.Serve(l) }) // ends with Close; the start does not depend on it
	return s
}

// Set replaces the reason.
func (s *Starting) Set(message string) { s.message.Store(&message) }

// Close closes the listener. It may be called repeatedly, and on nil.
func (s *Starting) Close() {
	if s != nil {
		_ = s.server.Close() // an interrupted command would have failed anyway
		s.serving.Wait()
	}
}

func (s *Starting) reject(w http.ResponseWriter, r *http.Request) {
	rejectStarting(w, r, *s.message.Load())
}

// rejectStarting responds to a command that needs an open registry.
func rejectStarting(w http.ResponseWriter, r *http.Request, message string) {
	if strings.HasPrefix(r.URL.Path, "/v2") {
		Deny(w, http.StatusServiceUnavailable, "UNAVAILABLE", message)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusServiceUnavailable)
	failure := api.Failure{
		Kind: "Status", APIVersion: "v1", Status: "Failure",
		Code: http.StatusServiceUnavailable, Reason: ReasonStarting, Message: message,
	}
	_ = json.NewEncoder(w).Encode(failure) // the client may be gone
}

// ReasonStarting is the reason in the [api.Failure] of [Starting].
const ReasonStarting = "Starting"
