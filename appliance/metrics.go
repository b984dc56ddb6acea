package appliance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/registry"
)

// scrapesMax is the limit for scrapes at a time.
const scrapesMax = 4

// metrics has the only registry of metrics, with the collectors of all parts. It also has the metrics of
// package registry.
type metrics struct {
	all      *prometheus.Registry
	registry *registry.Metrics
}

func newMetrics() *metrics {
	return &metrics{
		all:      prometheus.NewRegistry(),
		registry: registry.NewMetrics(),
	}
}

// openMetrics registers the collectors of all parts.
func (a *Appliance) openMetrics() error {
	m := a.metrics
	all := []prometheus.Collector{
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), buildInfo(),
		health.Collector(a.reporter.Recent),
	}
	for _, part := range []interface{ Collectors() []prometheus.Collector }{
		m.registry, a.meta.DB, a.cluster, a.cluster.Node, a.storage.Blobs, a.kubernetes, a.gc, a.access, a.server,
		a.policy, a.cache, a.sender, a.receiver, a.importer, a.webhooks, a.updates, a.backups, a.sites, a.scans,
	} {
		all = append(all, part.Collectors()...)
	}
	if a.storage.Copies != nil {
		all = append(all, a.storage.Copies.Collectors()...)
	}
	if a.cluster.Peers != nil {
		all = append(append(all, a.cluster.Peers.Collectors()...), a.cluster.Client.Collectors()...)
	}
	if a.tls != nil {
		all = append(all, a.tls.Collectors()...)
	}
	for _, c := range all {
		if err := m.all.Register(a.server.Bounded(c)); err != nil {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	return nil
}

// buildInfo returns a gauge that is always 1. Its labels have the version.
func buildInfo() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "skerry_build_info",
		Help:        "Always 1; the labels say what runs.",
		ConstLabels: prometheus.Labels{"version": Version(), "go_version": runtime.Version()},
	}, func() float64 { return 1 })
}

// handler serves the metrics. If a collector fails, its error is logged and the other metrics are served.
func (m *metrics) handler(log *slog.Logger) http.Handler {
	return promhttp.HandlerFor(m.all, promhttp.HandlerOpts{
		ErrorLog:            scrapeLog{log},
		ErrorHandling:       promhttp.ContinueOnError,
		EnableOpenMetrics:   true,
		MaxRequestsInFlight: scrapesMax,
	})
}

// A scrapeLog is a logger for promhttp that writes to slog.
type scrapeLog struct{ log *slog.Logger }

// Println implements promhttp.Logger.
func (l scrapeLog) Println(v ...any) {
	l.log.Warn("metrics are incomplete", "err", strings.TrimSpace(fmt.Sprintln(v...)))
}

// listenMetrics opens the address for scrapers, if one is configured.
func (a *Appliance) listenMetrics(ctx context.Context) (err error) {
	if a.cfg.MetricsListen == "" {
		return nil
	}
	if a.metricsListener, err = a.listenAs(ctx, metricsSocket, a.cfg.MetricsListen); err != nil {
		return fmt.Errorf("listen for scrapers: %w", err)
	}
	return nil
}

// serveScrapers answers scrapers and probes until the caller calls stop. The caller must do that after the last request
// is done, because the public address answers no probes while it drains.
func (a *Appliance) serveScrapers() (stop func() error) {
	if a.metricsListener == nil {
		return func() error { return nil }
	}
	srv := a.httpServer(a.metricsHandler())
	done := make(chan error, 1)
	go func() { done <- srv.Serve(a.metricsListener) }() // ends with stop
	return func() error {
		err := srv.Close()
		if served := <-done; !errors.Is(served, http.ErrServerClosed) {
			err = errors.Join(err, fmt.Errorf("serve scrapers: %w", served))
		}
		return err
	}
}

// metricsHandler returns the handler of the address for scrapers.
func (a *Appliance) metricsHandler() http.Handler {
	scrape := a.metrics.handler(a.log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" {
			scrape.ServeHTTP(w, r)
			return
		}
		a.server.ServeProbe(w, r)
	})
}
