package server

import (
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

// A limiter limits the numbers of running and waiting requests, in the same way as the registry of OpenShift. A request
// counts until its last byte, so a long upload counts until it is done.
type limiter struct {
	running, waiting chan struct{} // one element per request; the capacity is the limit
	waitMax          time.Duration // 0 means no limit
}

// requestLimiters are the limiters for reads and writes. The zero value limits nothing.
type requestLimiters struct{ reads, writes atomic.Pointer[limiter] }

// newLimiter returns nil if l has no limit.
func newLimiter(l resource.Limits) *limiter {
	if l.MaxRunning <= 0 {
		return nil
	}
	return &limiter{make(chan struct{}, l.MaxRunning), make(chan struct{}, max(0, l.MaxInQueue)), l.MaxWait}
}

// acquire waits for a free place, and reports whether the request may run. If it returns true, the caller must call
// leave.
func (l *limiter) acquire(ctx context.Context) bool {
	select {
	case l.running <- struct{}{}:
		return true
	default:
	}
	select {
	case l.waiting <- struct{}{}:
		defer func() { <-l.waiting }()
	default:
		return false
	}
	if l.waitMax > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.waitMax)
		defer cancel()
	}
	select {
	case l.running <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (l *limiter) release() { <-l.running }

// set replaces the limiters whose limits have changed.
func (l *requestLimiters) set(before, now resource.Config) {
	if before.Reads != now.Reads { // an unchanged limiter keeps its waiting requests
		l.reads.Store(newLimiter(now.Reads))
	}
	if before.Writes != now.Writes {
		l.writes.Store(newLimiter(now.Writes))
	}
}

// Limited serves h within the limits of the Config object. It refuses all requests if the registry is removed.
func (s *Server) Limited(h http.Handler) http.Handler {
	front := s.Settings.Front()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == auth.TokenPath {
			s.Access.Authority.ServeHTTP(w, r)
			return
		}
		ctx := r.Context()
		r = s.Access.Counted(front.Original(r))
		now := s.Objects.Effective()
		if now.State == resource.Removed {
			Deny(w, http.StatusServiceUnavailable, "UNAVAILABLE", objects.ErrRemoved.Error())
			return
		}
		limit := s.limits.writes.Load()
		switch r.Method {
		case http.MethodGet, http.MethodHead, http.MethodOptions:
			limit = s.limits.reads.Load()
		}
		if limit == nil {
			h.ServeHTTP(w, r)
			return
		}
		if !limit.acquire(ctx) {
			w.Header().Set("Retry-After", "1")
			Deny(w, http.StatusTooManyRequests, "TOOMANYREQUESTS", "Too many requests, please try again later.")
			return
		}
		defer limit.release()
		h.ServeHTTP(w, r)
	})
}

// Deny answers a request with an error in the format of the registry API.
func Deny(w http.ResponseWriter, status int, code, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	body := map[string]any{"errors": []map[string]string{{"code": code, "message": message}}}
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}

// Writes returns how many pushes and deletes run, and how many wait. Both are 0 without a limit.
func (s *Server) Writes() (running, waiting int) {
	l := s.limits.writes.Load()
	if l == nil {
		return 0, 0
	}
	return len(l.running), len(l.waiting)
}
