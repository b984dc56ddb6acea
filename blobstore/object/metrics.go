package object

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore"
)

// metrics are the metrics of a Store.
type metrics struct {
	requests    *prometheus.HistogramVec
	failures    *prometheus.CounterVec
	verified    prometheus.Counter
	quarantined prometheus.Counter
	reachable   prometheus.Gauge
}

func newMetrics() *metrics {
	m := &metrics{
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "skerry_object_request_duration_seconds",
			Help:    "Duration of requests to the object store, by operation. A large download counts until it starts.",
			Buckets: prometheus.ExponentialBuckets(0.002, 4, 9), // to 131 s
		}, []string{"operation"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_object_failures_total",
			Help: "Failed requests to the object store: no response in time (unavailable), or refused.",
		}, []string{"operation", "reason"}),
		verified: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_object_verified_bytes_total",
			Help: "Bytes of blobs that were read from the object store and checked, for example by a scrub.",
		}),
		quarantined: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_object_quarantined_total",
			Help: "Damaged blobs in the object store that were moved to quarantine.",
		}),
		reachable: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "skerry_object_reachable",
			Help: "1 if the object store responded and accepted the request at the last check, otherwise 0.",
		}),
	}
	// A series that begins with its first event hides that event from rate().
	for _, operation := range []string{"delete", "get", "list", "move", "put", "stat"} {
		m.requests.WithLabelValues(operation)
		m.failures.WithLabelValues(operation, "unavailable")
		m.failures.WithLabelValues(operation, "refused")
	}
	return m
}

// Collectors returns the metrics of the store, and those of the disk that receives uploads.
func (s *Store) Collectors() []prometheus.Collector {
	m := s.metrics
	return append(s.staging.Collectors(), m.requests, m.failures, m.verified, m.quarantined, m.reachable)
}

// observe begins the measurement of an operation. The returned function ends it; err must then have the result.
func (m *metrics) observe(operation string, err *error) func() {
	begun := time.Now()
	return func() {
		m.requests.WithLabelValues(operation).Observe(time.Since(begun).Seconds())
		switch {
		case errors.Is(*err, blobstore.ErrUnavailable):
			m.failures.WithLabelValues(operation, "unavailable").Inc()
		case errors.Is(*err, blobstore.ErrRefused):
			m.failures.WithLabelValues(operation, "refused").Inc()
		}
	}
}

func (m *metrics) reached(err error) {
	m.reachable.Set(0)
	if err == nil {
		m.reachable.Set(1)
	}
}
