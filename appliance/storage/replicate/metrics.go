package replicate

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the metrics of a Replicator.
type metrics struct {
	fetched, fetchedBytes, failures prometheus.Counter
	lies, hedged, streamed          prometheus.Counter
	shed, lost                      prometheus.Counter

	foreign, foreignBytes, withheld prometheus.Counter

	unkept   prometheus.Counter
	barriers *prometheus.HistogramVec
	blobs    *prometheus.Desc
}

func newMetrics() *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "skerry_replicate_" + name, Help: help})
	}
	m := &metrics{
		fetched:      counter("fetched_total", "Blobs that this node fetched from others and keeps."),
		fetchedBytes: counter("fetched_bytes_total", "Bytes of the blobs that this node fetched from others and keeps."),
		failures:     counter("fetch_failures_total", "Blobs that could not be fetched from any node that holds them."),
		lies:         counter("wrong_bytes_total", "Answers of other nodes that were not the blob that they were asked for."),
		hedged:       counter("hedged_total", "Requests for a blob that went to a second node because the first was slow."),
		streamed:     counter("streamed_total", "Blobs that were passed on from another node without being kept."),
		shed:         counter("surplus_dropped_total", "Copies that this node dropped because others have enough."),
		lost:         counter("lost_total", "Replicas that were missing or corrupt on this node."),
		foreign:      counter("upstream_fetched_total", "Blobs that this node fetched from other registries and keeps."),
		foreignBytes: counter("upstream_fetched_bytes_total",
			"Bytes of the blobs that this node fetched from other registries and keeps."),
		withheld: counter("upstream_failures_total", "Downloads of blobs from other registries that failed or were corrupt."),
		unkept: counter("upstream_unkept_total",
			"Blobs of other registries that this node passed on without keeping them, because its disk was full or failed."),
		barriers: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "skerry_replicate_barrier_duration_seconds",
			Help:    "How long manifests waited for the copies of their blobs, and how it ended.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 9), // to 65 s
		}, []string{"outcome"}),
		blobs: prometheus.NewDesc("skerry_replicate_blobs",
			"Blobs as of the last scan: with too few copies for longer than a push takes (short), "+
				"with none (lost), with none but on unreachable nodes (cut), to be fetched by this node (fetch), "+
				"held by it without need (surplus). While the scan is outdated, short is at least 1.",
			[]string{"state"}, nil),
	}
	for _, outcome := range []string{"complete", "degraded", "refused"} {
		m.barriers.WithLabelValues(outcome)
	}
	return m
}

// waited records how long a barrier took, and how it ended.
func (m *metrics) waited(begun time.Time, degraded bool, err error) {
	outcome := "complete"
	switch {
	case err != nil:
		outcome = "refused"
	case degraded:
		outcome = "degraded"
	}
	m.barriers.WithLabelValues(outcome).Observe(time.Since(begun).Seconds())
}

// A reportCollector shows the report of the last scan.
type reportCollector struct{ *Replicator }

// Describe implements [prometheus.Collector].
func (c reportCollector) Describe(to chan<- *prometheus.Desc) { to <- c.metrics.blobs }

// Collect implements [prometheus.Collector]. Scripts continue when short is 0, so 0 must be a count (I15). They would
// misread NaN or a missing value.
func (c reportCollector) Collect(to chan<- prometheus.Metric) {
	uncounted := c.Uncounted() // first, because a scan may end in between
	r := c.Report()
	if uncounted {
		r.Late = max(r.Late, 1)
	}

	for state, n := range map[string]int{
		"short": r.Late, "lost": r.Lost, "cut": r.Cut, "fetch": r.Fetch, "surplus": r.Surplus - r.Dropped,
	} {
		to <- prometheus.MustNewConstMetric(c.metrics.blobs, prometheus.GaugeValue, float64(n), state)
	}
}

// Collectors returns the metrics of the Replicator.
func (r *Replicator) Collectors() []prometheus.Collector {
	m := r.metrics
	return []prometheus.Collector{
		m.fetched, m.fetchedBytes, m.failures, m.lies, m.hedged, m.streamed, m.shed, m.lost, m.barriers,
		m.foreign, m.foreignBytes, m.withheld, m.unkept,
		reportCollector{r},
	}
}
