package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/wait"
)

const (
	// abortMax limits how long Drain waits for handlers whose connections were closed.
	abortMax = 5 * time.Second
	// retryAfter is the usual duration of a restart, in seconds.
	retryAfter = "5"
)

// Counted serves h and counts its requests. After the node was asked to stop, it refuses new requests with 503. It
// still answers probes, and lets clients complete their uploads. A fenced node answers only probes, so all public
// routes must pass through Counted. An undecided node also serves its metrics, so that alerts name the cause.
func (s *Server) Counted(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.Traffic.Running.Add(1) // before reading closing, so that either the stop or this request notices the other
		defer s.Traffic.Running.Add(-1)
		if s.closing.Load() && !servedWhileStopping(r) {
			refuse(w, r, s.notClosing())
			return
		}
		switch err := s.Cluster.Fenced(); {
		case err == nil, s.checksOf(r.URL.Path) != nil:
		case errors.Is(err, cluster.ErrUndecided) && IsMetricsPath(r.URL.Path):
			r = r.WithContext(cluster.Automatic(r.Context())) // a record of the login must not end the wait
		default:
			respondUnavailable(w, r, err.Error())
			return
		}
		began := time.Now()
		h.ServeHTTP(w, r)
		if r.URL.RawQuery == "" || !r.URL.Query().Has("watch") { // a watch waits for most of its time
			s.Traffic.add(time.Since(began))
		}
		if r.Method != http.MethodGet && r.Method != http.MethodHead && strings.HasPrefix(r.URL.Path, "/v2/") &&
			!s.isRemoteUpload(r.URL.Path) {
			s.Traffic.pushed.Store(time.Now().UnixNano())
		}
	})
}

// WhenDecided refuses backups and garbage collections on an undecided node, and passes all other requests to h. Timers
// run these commands, which would end the wait, and report a backup of an empty registry.
func (s *Server) WhenDecided(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		routine := strings.HasPrefix(r.URL.Path, backupPath) || r.URL.Path == api.Prefix+"/collect"
		if routine && s.Cluster.Undecided() != nil {
			respondUnavailable(w, r, cluster.ErrUndecided.Error())
			return
		}
		h.ServeHTTP(w, r)
	})
}

// IsMetricsPath reports whether the public address serves metrics at a path. OpenShift scrapes the longer one.
func IsMetricsPath(path string) bool { return path == "/metrics" || path == "/extensions/v2/metrics" }

// isRemoteUpload reports whether path is that of an upload on another node. A stop does not wait for the next request
// of such an upload, because any node can take it. Otherwise a busy cluster would keep the node from stopping.
func (s *Server) isRemoteUpload(path string) bool {
	_, session, _ := strings.Cut(path, "/blobs/uploads/")
	node, _, named := strings.Cut(session, ".")
	return named && node != cluster.UploadNode(s.Cluster.Self())
}

// servedWhileStopping reports whether the node still serves this request while it stops. These are the requests of
// running uploads, for tokens, and of probes.
func servedWhileStopping(r *http.Request) bool {
	path := r.URL.Path
	if auth.IsTokenPath(path) { // a push may need a new token before it can go on
		return true
	}
	if strings.HasPrefix(path, "/v2/") {
		_, session, ok := strings.Cut(path, "/blobs/uploads/")
		return ok && session != ""
	}
	if strings.HasPrefix(path, fileset.Root) { // the name of a file may end like that of a probe
		return false
	}
	return strings.HasSuffix(path, "z") || strings.HasPrefix(path, "/readyz/")
}

// refuse rejects a request for a cause that will pass.
func refuse(w http.ResponseWriter, r *http.Request, why error) {
	respondUnavailable(w, r, why.Error()+"; try again")
}

// respondUnavailable answers 503 in the format of the API at the path.
func respondUnavailable(w http.ResponseWriter, r *http.Request, text string) {
	head := w.Header()
	head.Set("Retry-After", retryAfter)
	head.Set("Connection", "close")
	if strings.HasPrefix(r.URL.Path, "/console/") || r.URL.Path == "/" { // a person reads it
		http.Error(w, text, http.StatusServiceUnavailable)
		return
	}
	var body any = map[string]any{"errors": []map[string]string{{"code": "UNAVAILABLE", "message": text}}}
	if strings.HasPrefix(r.URL.Path, "/api") {
		body = &api.Failure{
			Kind: "Status", APIVersion: "v1", Status: "Failure",
			Message: text, Reason: "ServiceUnavailable", Code: http.StatusServiceUnavailable,
		}
	}
	head.Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}

// quiet reports whether no request is running, and no push has just ended a request and may send another one.
func (s *Server) quiet() bool {
	return s.Traffic.Running.Load() == 0 &&
		time.Since(time.Unix(0, s.Traffic.pushed.Load())).Abs() >= s.Settings.SettleTime
}

// RefuseNew refuses new requests from now on. It returns when the running requests are done, or when the drain timeout
// is over.
func (s *Server) RefuseNew(ctx context.Context) {
	s.refuseNew()
	quiet, cancel := context.WithTimeout(ctx, s.Live.Now().DrainTimeout)
	defer cancel()
	wait.Until(quiet, s.quiet)
}

// Drain stops the servers, the public one first. From now on, the readiness probes fail. Running requests may take as
// long as the drain timeout; then their connections are closed. Interrupted uploads stay on the disk, and clients can
// continue them after the start.
func (s *Server) Drain(ctx context.Context, servers ...*http.Server) error {
	s.refuseNew()
	ctx = context.WithoutCancel(ctx) // ctx has ended, which is the reason for the stop
	limit, cancel := context.WithTimeout(ctx, s.Live.Now().DrainTimeout)
	defer cancel()
	wait.Until(limit, s.quiet)
	s.Queue(limit)
	for _, srv := range servers {
		if srv.Shutdown(limit) == nil {
			continue
		}
		s.Log.WarnContext(ctx, "requests were cut off", "public_requests", s.Traffic.Running.Load())
		if err := srv.Close(); err != nil {
			return err
		}
	}
	// Wait for the handlers, because they use parts that the caller closes next.
	last, cancel := context.WithTimeout(ctx, abortMax)
	defer cancel()
	wait.Until(last, func() bool { return s.Traffic.Running.Load() == 0 })
	return nil
}
