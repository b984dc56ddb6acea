package gc

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/stall"
)

// metrics are the metrics of a [Collector].
type metrics struct {
	gc, prune, scrub *jobMetrics
	freedBytes       prometheus.Counter
	freedBlobs       prometheus.Counter
	waitingBytes     prometheus.Gauge
	prunedRevisions  prometheus.Counter
	prunedManifests  prometheus.Counter
}

// freed counts a removed blob. 0 bytes mean that nothing was removed.
func (m *metrics) freed(bytes int64) {
	if bytes > 0 {
		m.freedBlobs.Inc()
		m.freedBytes.Add(float64(bytes))
	}
}

func newMetrics() *metrics {
	return &metrics{
		gc:    newJobMetrics("gc", "garbage collection", "0 before the first of this process"),
		prune: newJobMetrics("prune", "run of the pruner", "0 before the first of this process"),
		scrub: newJobMetrics("scrub", "scrub", "before the first, when it could have begun"),

		freedBytes: counter("gc_freed_bytes_total", "Bytes of blobs that were unlinked because nothing referred to them."),
		freedBlobs: counter("gc_freed_blobs_total", "Blobs that were unlinked because nothing referred to them."),
		waitingBytes: gauge("gc_waiting_bytes",
			"Bytes that the last garbage collection found unreferenced and left, because their grace has not passed."),
		prunedRevisions: counter("prune_deleted_revisions_total", "Revisions of tags deleted by the pruner."),
		prunedManifests: counter("prune_deleted_manifests_total", "Manifests deleted by the pruner."),
	}
}

// Collectors returns the metrics of collections, pruning and scrubs.
func (g *Collector) Collectors() []prometheus.Collector {
	m := g.metrics
	return slices.Concat(m.gc.Collectors(), m.prune.Collectors(), m.scrub.Collectors(), []prometheus.Collector{
		m.freedBytes, m.freedBlobs, m.waitingBytes, m.prunedRevisions, m.prunedManifests,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_scrub_missing_blobs", Help: "Blobs that the last scrub did not find on the disk.",
		}, g.countMissing),
	})
}

// countMissing returns how many of the blobs that the last scrub did not find may still be needed.
func (g *Collector) countMissing() float64 {
	missing := g.missing.Load()
	if missing == nil || len(*missing) == 0 {
		return 0
	}
	count := func() (int, error) { return len(g.Storage.Needed(*missing)), nil }
	n, err := stall.Call(&g.Storage.Inquiries, 2*stall.Brief, count)
	if err != nil {
		n = len(*missing)
	}
	return float64(n)
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "skerry_" + name, Help: help})
}

func gauge(name, help string) prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{Name: "skerry_" + name, Help: help})
}
