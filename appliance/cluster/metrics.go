package cluster

import "github.com/prometheus/client_golang/prometheus"

// Collectors returns the metrics of the nodes, as this node sees them at the time of the scrape.
func (c *Cluster) Collectors() []prometheus.Collector {
	return append(c.repairCollectors(), gauges{
		cluster: c,
		nodes: prometheus.NewDesc("skerry_cluster_nodes",
			"Nodes of the cluster, this one included, that respond to this one, and that do not (away).",
			[]string{"state"}, nil),
		quorum: prometheus.NewDesc("skerry_cluster_quorum",
			"1 while this node knows a leader, so that changes can be agreed on; 0 while it serves reads only.", nil, nil),
		clock: prometheus.NewDesc("skerry_cluster_clock_offset_seconds",
			"How far this machine's clock is ahead of the cluster's time; 0 if the difference is at most 2 s.", nil, nil),
	})
}

// gauges collect the state of the nodes.
type gauges struct {
	cluster              *Cluster
	nodes, quorum, clock *prometheus.Desc
}

// Describe implements [prometheus.Collector].
func (g gauges) Describe(to chan<- *prometheus.Desc) {
	to <- g.nodes
	to <- g.quorum
	to <- g.clock
}

// Collect implements [prometheus.Collector].
func (g gauges) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	nodes, quorum := g.cluster.Facts(), 0.0
	if g.cluster.HasLeader() {
		quorum = 1
	}
	gauge(g.nodes, float64(max(nodes.Nodes, 1)-len(nodes.Away)-nodes.Refusing), "answering")
	gauge(g.nodes, float64(len(nodes.Away)+nodes.Refusing), "away") // so that alerts cover both
	gauge(g.quorum, quorum)
	gauge(g.clock, g.cluster.Clock.MachineAhead().Seconds())
}
