package imagestream

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/meta"
)

// Metrics are the metrics of Syncers.
type Metrics struct {
	lag        prometheus.Histogram
	failed     prometheus.Counter
	followed   prometheus.Counter
	refused    *prometheus.GaugeVec
	unresolved prometheus.Gauge

	rejectedNow, unresolvedNow atomic.Int64 // see [Metrics.Stuck]
}

// NewMetrics returns metrics with all counters at 0.
func NewMetrics() *Metrics {
	m := &Metrics{
		lag: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "skerry_imagestream_lag_seconds", Help: "Time from a change here until its image stream had it.",
			Buckets: []float64{.05, .1, .25, .5, 1, 2.5, 5, 10, 60, 600, 3600},
		}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_imagestream_failures_total", Help: "Attempts to tell an image stream of a change that failed.",
		}),
		followed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_imagestream_followed_total", Help: "Tags that Skerry has moved to follow an image stream.",
		}),
		refused: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "skerry_imagestream_refused_changes",
			Help: "Changes that the cluster rejected: it has no such namespace, no image stream can have such an image, " +
				"or other reasons. The leader counts.",
		}, []string{"reason"}),
		unresolved: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "skerry_imagestream_unresolved_tags",
			Help: "Tags that cannot have the image that their image stream names. The leader counts.",
		}),
	}
	m.refusedAre(nil)
	return m
}

// Collectors returns the metrics.
func (m *Metrics) Collectors() []prometheus.Collector {
	return []prometheus.Collector{m.lag, m.failed, m.followed, m.refused, m.unresolved}
}

// told records how long a message took to reach the cluster.
func (m *Metrics) told(msg meta.Message) {
	if !msg.Again { // the time of a repeated message says nothing
		m.lag.Observe(time.Since(msg.Time).Seconds())
	}
}

// These are the reasons why changes are refused.
const (
	reasonNamespace  = "namespace"
	reasonImpossible = "impossible"
	reasonOther      = "other"
)

// refusedAre sets the numbers of refused changes, by reason.
func (m *Metrics) refusedAre(n map[string]int) {
	m.rejectedNow.Store(int64(n[reasonOther]))
	for _, reason := range []string{reasonNamespace, reasonImpossible, reasonOther} {
		m.refused.WithLabelValues(reason).Set(float64(n[reason]))
	}
}

// unresolvedAre sets the number of tags that cannot follow their streams.
func (m *Metrics) unresolvedAre(n int) {
	m.unresolvedNow.Store(int64(n))
	m.unresolved.Set(float64(n))
}

// Stuck returns the numbers of changes that the cluster rejects, and of tags that cannot follow their streams. It omits
// changes that no stream is meant to get, such as those without a namespace. Both are 0 while no Syncer runs.
func (m *Metrics) Stuck() (rejected, unresolved int) {
	return int(m.rejectedNow.Load()), int(m.unresolvedNow.Load())
}
