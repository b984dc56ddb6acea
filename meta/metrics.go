package meta

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the metrics of a DB.
type metrics struct {
	applies            prometheus.Histogram
	checkpoints        prometheus.Histogram
	checkpointFailures prometheus.Counter
	scans              *prometheus.CounterVec
}

func newMetrics() *metrics {
	m := &metrics{
		applies: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "skerry_meta_transaction_duration_seconds",
			Help:    "Duration of the transactions that apply commands. Each applies a batch.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 9), // to 6.5 s
		}),
		checkpoints: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "skerry_meta_checkpoint_duration_seconds",
			Help:    "Duration of the checkpoints, which make applied changes durable.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 9), // to 65 s
		}),
		checkpointFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_meta_checkpoint_failures_total",
			Help: "Failed checkpoints. The last good one stays valid, and the log has all later changes.",
		}),
		scans: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_meta_scans_total",
			Help: "Scans that compare the metadata with its checksums.",
		}, []string{"result"}),
	}
	for _, result := range []string{"ok", "corrupt", "unknown"} {
		m.scans.WithLabelValues(result)
	}
	return m
}

// applied records the duration of a transaction.
func (m *metrics) applied(begun time.Time) { m.applies.Observe(time.Since(begun).Seconds()) }

// checkpointed records the duration and the result of a checkpoint that had something to write.
func (m *metrics) checkpointed(begun time.Time, err error) {
	m.checkpoints.Observe(time.Since(begun).Seconds())
	if err != nil {
		m.checkpointFailures.Inc()
	}
}

// scanned counts a scan.
func (m *metrics) scanned(err error) {
	result := "ok"
	if errors.Is(err, ErrDamaged) {
		result = "corrupt"
	} else if err != nil {
		result = "unknown"
	}
	m.scans.WithLabelValues(result).Inc()
}

// integrityGauges returns [DB.Integrity] as metrics.
func (db *DB) integrityGauges() []prometheus.Collector {
	flag := func(name, help string, of func(Integrity) error) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			if of(db.Integrity()) != nil {
				return 1
			}
			return 0
		})
	}
	return []prometheus.Collector{
		flag("skerry_meta_corrupt", "1 if the metadata of this node is corrupt.",
			func(i Integrity) error { return i.Corrupt }),
		flag("skerry_meta_unverified", "1 if the last scan of the metadata could not run, or the first one takes long.",
			func(i Integrity) error { return i.Unknown }),
		flag("skerry_meta_deletion_suspended", "1 if nothing is deleted, because the metadata cannot be trusted.",
			func(i Integrity) error { return errors.Join(i.Corrupt, i.Unknown, i.Suspended) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_meta_verified_timestamp_seconds",
			Help: "Time of the last scan that found the metadata intact; 0 before the first.",
		}, func() float64 { return float64(max(0, db.Integrity().Verified.Unix())) }),
	}
}

// Collectors returns the metrics of the database. Each collection reads the counters in one short transaction.
func (db *DB) Collectors() []prometheus.Collector {
	m := db.metrics
	return append(db.integrityGauges(),
		m.applies, m.checkpoints, m.checkpointFailures, m.scans, statsCollector{db, contentsOf()}, quotaCollector{db})
}

// A statsCollector collects the counters of the database.
type statsCollector struct {
	db     *DB
	values []statsMetric
}

// A statsMetric is one field of Stats as a metric.
type statsMetric struct {
	desc *prometheus.Desc
	of   func(Stats) float64
}

func contentsOf() []statsMetric {
	c := func(name, help string, of func(Stats) float64) statsMetric {
		return statsMetric{prometheus.NewDesc("skerry_meta_"+name, help, nil, nil), of}
	}
	return []statsMetric{
		c("repositories", "Repositories with a manifest.", func(s Stats) float64 { return float64(s.Repositories) }),
		c("manifests", "Manifests. A manifest in two repositories counts twice.",
			func(s Stats) float64 { return float64(s.Manifests) }),
		c("tags", "Tags.", func(s Stats) float64 { return float64(s.Tags) }),
		c("blobs", "Known blobs, each counted once.", func(s Stats) float64 { return float64(s.Blobs) }),
		c("blob_bytes", "Total size of the known blobs, each counted once.",
			func(s Stats) float64 { return float64(s.BlobBytes) }),
		c("database_size_bytes", "Size of the database file.", func(s Stats) float64 { return float64(s.DatabaseBytes) }),
		c("database_free_bytes", "Free bytes in the database file, which are used again.",
			func(s Stats) float64 { return float64(s.FreeBytes) }),
		c("applied_index", "Index of the last log entry that was applied.",
			func(s Stats) float64 { return float64(s.AppliedIndex) }),
		c("durable_index", "Index of the last log entry in a checkpoint. A start replays all later entries.",
			func(s Stats) float64 { return float64(s.DurableIndex) }),
	}
}

// Describe implements prometheus.Collector.
func (c statsCollector) Describe(to chan<- *prometheus.Desc) {
	for _, v := range c.values {
		to <- v.desc
	}
}

// Collect implements prometheus.Collector.
func (c statsCollector) Collect(to chan<- prometheus.Metric) {
	stats, err := c.db.Stats()
	for _, v := range c.values {
		if err != nil {
			to <- prometheus.NewInvalidMetric(v.desc, err)
			continue
		}
		to <- prometheus.MustNewConstMetric(v.desc, prometheus.GaugeValue, v.of(stats))
	}
}
