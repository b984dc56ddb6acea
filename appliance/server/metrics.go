package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/stall"
)

// Collectors returns the metrics of the probes and of damaged blobs, as of the time of the scrape.
func (s *Server) Collectors() []prometheus.Collector {
	return []prometheus.Collector{healthGauges{
		server: s,
		ready: prometheus.NewDesc("skerry_health_ready",
			"1 while pulls are served (reads), or pushes as a whole (writes), as the probes /readyz and /readyz/writes say.",
			[]string{"of"}, nil),
		check: prometheus.NewDesc("skerry_health_check_ok",
			"1 while a check of /readyz/writes is passed, 0 while it fails.", []string{"check"}, nil),
		stalled: prometheus.NewDesc("skerry_health_stalled",
			"1 while operations of a component wait, and none has finished for too long.", []string{"component"}, nil),
		damaged: prometheus.NewDesc("skerry_scrub_damaged_blobs",
			"Blobs whose bytes are in quarantine, that something refers to, and that were not pushed again.", nil, nil),
		period: prometheus.NewDesc("skerry_scrub_period_seconds",
			"The period in which each blob must be verified once (--scrub-period).", nil, nil),
	}}
}

// healthGauges collect the results of the probes, and the number of damaged blobs.
type healthGauges struct {
	server                                 *Server
	ready, check, stalled, damaged, period *prometheus.Desc
}

// Describe implements [prometheus.Collector].
func (h healthGauges) Describe(to chan<- *prometheus.Desc) {
	to <- h.ready
	to <- h.check
	to <- h.stalled
	to <- h.damaged
	to <- h.period
}

// Collect implements [prometheus.Collector].
func (h healthGauges) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	reads, writes := 1.0, 1.0
	for i, c := range h.server.pushChecks() {
		ok := 1.0
		if c.err() != nil {
			ok, writes = 0, 0
			if i < len(h.server.pullChecks()) { // these checks come first in writing
				reads = 0
			}
		}
		gauge(h.check, ok, c.name)
	}
	gauge(h.ready, reads, "reads")
	gauge(h.ready, writes, "writes")
	gauge(h.period, h.server.Live.Now().ScrubPeriod.Seconds())
	for component, stalled := range map[string]bool{
		"disk":       h.server.Storage.DiskStalled() != nil,
		"metadata":   h.server.Cluster.Node.Stalled() != nil,
		"log-output": h.server.Settings.Output.Blocked(),
		"audit-log":  h.server.Access.Audit.Blocked(),
	} {
		value := 0.0
		if stalled {
			value = 1
		}
		gauge(h.stalled, value, component)
	}
	damaged := func() (int, error) {
		all, err := h.server.Storage.Damaged(context.Background())
		return len(all), err
	}
	if n, err := stall.Call(&h.server.Storage.Inquiries, 2*stall.Brief, damaged); err != nil {
		to <- prometheus.NewInvalidMetric(h.damaged, err)
	} else {
		gauge(h.damaged, float64(n))
	}
}
