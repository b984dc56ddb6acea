package raft

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	hraft "github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

// The libraries report metrics through go-metrics, which has one sink for the whole process. The sink is not set. This
// package measures what an operator needs itself, so that two nodes in one process have separate metrics.

func newHistogram(name, help string) prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "skerry_raft_" + name, Help: help,
		Buckets: prometheus.ExponentialBuckets(0.0005, 4, 9), // to 33 s
	})
}

func newProposals() prometheus.Histogram {
	return newHistogram("commit_duration_seconds",
		"Time from the proposal of a command until it was committed and applied on this node, including rejected commands.")
}

func newAppends() prometheus.Histogram {
	return newHistogram("append_duration_seconds", "Time to append a batch of entries durably to the log.")
}

func newApplies() prometheus.Histogram {
	return newHistogram("apply_duration_seconds",
		"Time to apply a batch of entries, including waits for room on a full disk.")
}

func newRepairs() prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{
		Name: "skerry_raft_log_repairs_total", Help: "Repairs of a corrupt log that lost no change and needed no peer.",
	})
}

// since records the time that has passed since begun.
func since(h prometheus.Histogram, begun time.Time) { h.Observe(time.Since(begun).Seconds()) }

// Collectors returns the metrics of the node. The gauges are read at each collection.
func (n *Node) Collectors() []prometheus.Collector {
	return []prometheus.Collector{n.proposals, n.logs.appends, n.logs.repairs, n.fsm.applies, newGauges(n)}
}

// statusCollector collects the state of a node.
type statusCollector struct {
	node   *Node
	state  *prometheus.Desc
	log    *prometheus.Desc
	values []statusMetric
}

// A statusMetric is one number of Status.
type statusMetric struct {
	desc *prometheus.Desc
	of   func(Status) float64
}

func newGauges(n *Node) statusCollector {
	return statusCollector{
		node:   n,
		state:  desc("state", "1 for the current raft state of this node, 0 for the others.", "state"),
		log:    desc("log_size_bytes", "Size of the log files, including allocated space."),
		values: valuesOf(),
	}
}

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("skerry_raft_"+name, help, labels, nil)
}

func valuesOf() []statusMetric {
	v := func(name, help string, of func(Status) float64) statusMetric {
		return statusMetric{desc(name, help), of}
	}
	return []statusMetric{
		v("leading", "1 while this node leads and accepts commands.",
			func(s Status) float64 { return boolToFloat(s.Leading) }),
		v("accepting", "1 while commands are accepted, 0 while a full disk or a stopped state machine prevents it.",
			func(s Status) float64 { return boolToFloat(s.Err == nil) }),
		v("log_corrupt", "1 while this node serves only reads because it has lost a log entry or its vote.",
			func(s Status) float64 { return boolToFloat(errors.Is(s.Err, ErrDamaged)) }),
		v("term", "Term of the last election.", func(s Status) float64 { return float64(s.Term) }),
		v("voters", "Nodes that count for the quorum.", func(s Status) float64 { return float64(s.Voters) }),
		v("first_index", "Index of the first entry in the log, 0 when it is empty.",
			func(s Status) float64 { return float64(s.FirstIndex) }),
		v("last_index", "Index of the last entry in the log.",
			func(s Status) float64 { return float64(s.LastIndex) }),
		v("commit_index", "Index of the last committed entry.",
			func(s Status) float64 { return float64(s.CommitIndex) }),
		v("applied_index", "Index of the last entry that reached the state machine.",
			func(s Status) float64 { return float64(s.AppliedIndex) }),
	}
}

// Describe implements prometheus.Collector.
func (c statusCollector) Describe(to chan<- *prometheus.Desc) {
	to <- c.state
	to <- c.log
	for _, v := range c.values {
		to <- v.desc
	}
}

// Collect implements prometheus.Collector.
func (c statusCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	is := c.node.raft.State()
	for _, s := range []hraft.RaftState{hraft.Follower, hraft.Candidate, hraft.Leader, hraft.Shutdown} {
		gauge(c.state, boolToFloat(s == is), strings.ToLower(s.String()))
	}
	status := c.node.Status()
	for _, v := range c.values {
		gauge(v.desc, v.of(status))
	}
	size, err := sizeOf(c.node.cfg.Dir)
	if err != nil {
		to <- prometheus.NewInvalidMetric(c.log, err)
		return
	}
	gauge(c.log, float64(size))
}

// sizeOf returns the size of all log segments in dir. Files that are deleted meanwhile do not count.
func sizeOf(dir string) (bytes int64, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	for _, f := range files {
		if info, err := os.Stat(f); err == nil {
			bytes += info.Size()
		}
	}
	return bytes, err
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
