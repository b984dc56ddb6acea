package gc

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the metrics of a [Collector].
type metrics struct {
	gc, prune, scrub *jobMetrics
	freedBytes       prometheus.Counter
	freedBlobs       prometheus.Counter
	waitingBytes     prometheus.Gauge
	prunedRevisions  prometheus.Counter
	prunedManifests  prometheus.Counter
	missingBlobs     prometheus.Gauge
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
		missingBlobs:    gauge("scrub_missing_blobs", "Blobs that the last scrub did not find on the disk."),
	}
}

// Collectors returns the metrics of collections, pruning and scrubs.
func (g *Collector) Collectors() []prometheus.Collector {
	m := g.metrics
	return slices.Concat(m.gc.Collectors(), m.prune.Collectors(), m.scrub.Collectors(), []prometheus.Collector{
		m.freedBytes, m.freedBlobs, m.waitingBytes, m.prunedRevisions, m.prunedManifests, m.missingBlobs,
	})
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "skerry_" + name, Help: help})
}

func gauge(name, help string) prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{Name: "skerry_" + name, Help: help})
}
