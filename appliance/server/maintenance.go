package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/tls"
)

// maintenanceTimeout limits how long a client may take for a request during maintenance.
const maintenanceTimeout = 10 * time.Second

// Maintenance stands in for a node until ctx ends, and leaves its data directory alone. The probes say that the node is
// alive and started, but not ready. So a pod keeps running, and kubectl exec can run commands that need a stopped node.
func Maintenance(ctx context.Context, s config.Config, log *slog.Logger) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", s.Listen)
	if err != nil {
		return fmt.Errorf("listen for probes: %w", err)
	}
	defer func() { _ = l.Close() }() // Serve may have closed it
	probes := l
	if s.TLS != config.TLSOff {
		if probes, err = tls.Throwaway(l); err != nil {
			return err
		}
	}
	srv := &http.Server{
		Handler: http.HandlerFunc(answerInMaintenance), ReadTimeout: maintenanceTimeout, WriteTimeout: maintenanceTimeout,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	log.WarnContext(ctx, "in maintenance: the registry does not run until the setting maintenance is removed",
		"addr", l.Addr().String())
	if err := srv.Serve(probes); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("answer probes: %w", err)
	}
	return nil
}

func answerInMaintenance(w http.ResponseWriter, r *http.Request) {
	if keepsRunning(r) {
		_, _ = fmt.Fprintln(w, "ok") // the client may be gone
		return
	}
	Deny(w, http.StatusServiceUnavailable, "UNAVAILABLE", "this node is in maintenance")
}

// keepsRunning reports whether r is a probe that must succeed, or else kubelet restarts the process.
func keepsRunning(r *http.Request) bool {
	return r.URL.Path == "/healthz" || r.URL.Path == "/livez" || r.URL.Path == "/readyz/start"
}
