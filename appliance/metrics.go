package appliance

import (
	"context"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/server"
)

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
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		server.BuildInfo(), health.Collector(a.reporter.Recent),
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

// listenMetrics opens the address for scrapers, if one is configured.
func (a *Appliance) listenMetrics(ctx context.Context) (err error) {
	if a.cfg.MetricsListen == "" {
		return nil
	}
	if a.metricsListener, err = a.listeners.Listen(ctx, metricsSocket, a.cfg.MetricsListen); err != nil {
		return fmt.Errorf("listen for scrapers: %w", err)
	}
	return nil
}
