package blobstore

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/stall"
)

// metrics are the metrics of a Store. The counters with labels are resolved in advance, so that counting allocates no
// memory.
type metrics struct {
	received    prometheus.Counter
	verified    prometheus.Counter
	quarantined prometheus.Counter
	ended       *prometheus.CounterVec
	syncs       *prometheus.HistogramVec

	committed, cancelled, abandoned prometheus.Counter  // values of ended
	syncFile, syncDir               prometheus.Observer // values of syncs
}

func newMetrics() *metrics {
	m := &metrics{
		received: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_blobstore_received_bytes_total",
			Help: "Bytes of uploads written to the disk.",
		}),
		verified: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_blobstore_verified_bytes_total",
			Help: "Bytes of blobs that were read from the disk and checked, for example by a scrub.",
		}),
		quarantined: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_blobstore_quarantined_total",
			Help: "Damaged blobs that were moved to quarantine.",
		}),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_blobstore_uploads_ended_total",
			Help: "Ended uploads, by outcome: published as a blob; cancelled by the client or after an error; abandoned by " +
				"the client and purged.",
		}, []string{"outcome"}),
		syncs: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "skerry_blobstore_sync_duration_seconds",
			Help:    "Time to sync the file of a blob, or its directory.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 9), // to 33 s
		}, []string{"what"}),
	}
	m.committed = m.ended.WithLabelValues("published")
	m.cancelled = m.ended.WithLabelValues("cancelled")
	m.abandoned = m.ended.WithLabelValues("abandoned")
	m.syncFile = m.syncs.WithLabelValues("file")
	m.syncDir = m.syncs.WithLabelValues("directory")
	return m
}

// Collectors returns the metrics of the store. The gauges are read at each collection. That needs one statfs call and
// the listing of two directories, which are short in a healthy store.
func (s *Store) Collectors() []prometheus.Collector {
	m := s.metrics
	return []prometheus.Collector{m.received, m.verified, m.quarantined, m.ended, m.syncs, newGauges(s)}
}

// stateCollector collects the state of a store.
type stateCollector struct {
	store *Store

	size, free, reserve, watermark, pressure, uploads, asideBlobs, asideBytes *prometheus.Desc
	usable, inodes, inodesFree                                                *prometheus.Desc
}

func newGauges(s *Store) stateCollector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("skerry_blobstore_"+name, help, labels, nil)
	}
	return stateCollector{
		store:      s,
		size:       desc("disk_size_bytes", "Size of the file system with the blobs, without the space for the superuser."),
		free:       desc("disk_free_bytes", "Free bytes in the file system with the blobs."),
		usable:     desc("disk_usable", "1 if the disk for blobs is mounted and works, 0 otherwise."),
		inodes:     desc("disk_inodes", "Inodes of the file system with the blobs; 0 if it creates them on demand."),
		inodesFree: desc("disk_free_inodes", "Free inodes in the file system with the blobs."),
		reserve:    desc("disk_reserve_bytes", "Size of the reserve for deletes on a full disk; 0 while it is deleted."),
		watermark:  desc("disk_watermark_ratio", "Used part of the disk at which the state starts.", "state"),
		pressure:   desc("pressure", "1 for the current state of the disk, 0 for the others.", "state"),
		uploads:    desc("uploads", "Unfinished uploads that receive data now, or wait for their client.", "state"),
		asideBlobs: desc("quarantine_files", "Files in quarantine, even if their blobs were pushed again."),
		asideBytes: desc("quarantine_bytes", "Size of the files in quarantine."),
	}
}

// Describe implements prometheus.Collector.
func (c stateCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.size, c.free, c.reserve, c.watermark, c.pressure, c.uploads, c.asideBlobs, c.asideBytes,
		c.usable, c.inodes, c.inodesFree,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector. A value that cannot be read is reported as invalid; the others are still
// collected.
func (c stateCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	cfg := c.store.cfg
	for i, percent := range []int{cfg.Soft, cfg.High, cfg.Critical} {
		gauge(c.watermark, float64(percent)/100, (Soft + Pressure(i)).String())
	}
	usage, err := stall.Call(&c.store.scrapes, stall.Brief, c.store.Usage)
	if err != nil {
		to <- prometheus.NewInvalidMetric(c.size, err)
	} else {
		gauge(c.size, float64(usage.Total))
		gauge(c.free, float64(usage.Free))
		gauge(c.inodes, float64(usage.Inodes))
		gauge(c.inodesFree, float64(usage.Inodes-usage.Files))
		gauge(c.reserve, float64(usage.Reserve))
		for p := Normal; p <= Critical; p++ {
			gauge(c.pressure, boolToFloat(p == usage.State), p.String())
		}
	}
	usable := c.store.Err() == nil
	gauge(c.usable, boolToFloat(usable))
	if !usable || errors.Is(err, stall.ErrTimeout) {
		return
	}
	uploads := func() ([]string, error) { return c.store.names(uploadsDir) }
	if names, err := stall.Call(&c.store.scrapes, stall.Brief, uploads); err != nil {
		to <- prometheus.NewInvalidMetric(c.uploads, err)
	} else {
		held := c.store.sessions.held()
		gauge(c.uploads, float64(held), "receiving")
		gauge(c.uploads, float64(max(0, len(names)-held)), "waiting")
	}
	quarantined := func() ([]Info, error) { return c.store.Quarantined(context.Background()) }
	if aside, err := stall.Call(&c.store.scrapes, stall.Brief, quarantined); err != nil {
		to <- prometheus.NewInvalidMetric(c.asideBlobs, err)
	} else {
		var bytes int64
		for _, q := range aside {
			bytes += q.Size
		}
		gauge(c.asideBlobs, float64(len(aside)))
		gauge(c.asideBytes, float64(bytes))
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// held returns how many uploads are in use by a request.
func (t *sessionTable) held() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.byKey {
		if s.held {
			n++
		}
	}
	return n
}

// A timedDisk measures the syncs, because clients wait for them most.
type timedDisk struct {
	disk
	metrics *metrics
}

func (d timedDisk) sync(f *os.File) error {
	begun := time.Now()
	err := d.disk.sync(f)
	d.metrics.syncFile.Observe(time.Since(begun).Seconds())
	return err
}

func (d timedDisk) syncDir(name string) error {
	begun := time.Now()
	err := d.disk.syncDir(name)
	d.metrics.syncDir.Observe(time.Since(begun).Seconds())
	return err
}
