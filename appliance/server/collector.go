package server

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"skerry.dev/skerry/blobstore/stall"
)

// stalledScrape is how long a collector may take during a stall. It is below the default timeout of Prometheus, and
// above the waits of the collectors that report the stall.
const stalledScrape = 7 * time.Second

// A boundedCollector keeps a collector that waits for a hung disk from blocking the entire scrape.
type boundedCollector struct {
	prometheus.Collector
	stalled func() error
	calls   stall.Calls
}

// Bounded returns a collector that reports an error in place of the metrics of c, if c takes too long.
func (s *Server) Bounded(c prometheus.Collector) prometheus.Collector {
	return &boundedCollector{Collector: c, stalled: s.Storage.Stalled}
}

// Collect implements [prometheus.Collector].
func (b *boundedCollector) Collect(to chan<- prometheus.Metric) {
	limit := stall.Limit
	if b.stalled() != nil {
		limit = stalledScrape
	}
	all, err := stall.Call(&b.calls, limit, func() ([]prometheus.Metric, error) { return collect(b.Collector), nil })
	if err != nil {
		to <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
	}
	for _, m := range all {
		to <- m
	}
}

// collect runs c in the goroutine of the caller, which handles a panic.
func collect(c prometheus.Collector) []prometheus.Metric {
	metrics := make(chan prometheus.Metric)
	var receiving sync.WaitGroup
	var received []prometheus.Metric
	receiving.Go(func() {
		for m := range metrics {
			received = append(received, m)
		}
	})
	func() {
		defer close(metrics)
		c.Collect(metrics)
	}()
	receiving.Wait()
	for i, m := range received {
		e := &evaluatedMetric{Metric: m}
		e.err = m.Write(&e.value)
		received[i] = e
	}
	return received
}

// An evaluatedMetric has its value already. A GaugeFunc would call its function only after the deadline of Collect.
type evaluatedMetric struct {
	prometheus.Metric
	value dto.Metric
	err   error
}

// Write implements [prometheus.Metric].
func (e *evaluatedMetric) Write(to *dto.Metric) error {
	v := &e.value
	*to = dto.Metric{
		Label: v.Label, TimestampMs: v.TimestampMs,
		Gauge: v.Gauge, Counter: v.Counter, Summary: v.Summary, Untyped: v.Untyped, Histogram: v.Histogram,
	}
	return e.err
}
