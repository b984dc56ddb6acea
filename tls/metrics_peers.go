package tls

import (
	cryptotls "crypto/tls"
	"errors"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Reasons to refuse a node, as values of the label reason.
const (
	reasonCluster     = "cluster"     // its certificate is from another authority
	reasonExpired     = "expired"     // always 0, because dates are ignored; queries may name the series
	reasonCertificate = "certificate" // it sent no certificate, or not that of a node
	reasonRemoved     = "removed"     // the node was removed from the cluster
	reasonCopied      = "copied"      // another process has the same identity
	reasonBusy        = "busy"        // this node is starting or closing
	reasonOther       = "other"       // for example, an interrupted handshake
)

// Outcomes of a dial to a node, as values of the label outcome.
const (
	dialDone    = "done"
	dialRefused = "refused" // by the other node
	dialOther   = "other"   // another server answered, or a node of another cluster
	dialFailed  = "failed"  // for example, nobody answered
)

// peerMetrics are the counters of a Peers.
type peerMetrics struct {
	refused *prometheus.CounterVec
	dials   *prometheus.CounterVec
	bytes   *prometheus.CounterVec
}

func newPeerMetrics() *peerMetrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "skerry_tls_peer_" + name, Help: help}, labels)
	}
	m := &peerMetrics{
		refused: counter("refused_total", "Refused connections of other nodes, by reason: the certificate is from another "+
			"cluster or is not for a node; the node was removed, or is a copy of another node; this node is "+
			"starting or closing (busy).",
			"reason"),
		dials: counter("dials_total", "Attempts to connect to other nodes, by outcome: done; rejected by the other node; "+
			"another node than the expected one responded (other); no response (failed).", "protocol", "outcome"),
		bytes: counter("bytes_total", "Bytes sent to and received from other nodes.", "protocol", "direction"),
	}
	for _, r := range []string{
		reasonCluster, reasonExpired, reasonCertificate, reasonRemoved, reasonCopied, reasonBusy, reasonOther,
	} {
		m.refused.WithLabelValues(r)
	}
	for _, protocol := range []string{ProtocolRaft, ProtocolPeer} {
		for _, o := range []string{dialDone, dialRefused, dialOther, dialFailed} {
			m.dials.WithLabelValues(protocolName(protocol), o)
		}
		m.traffic(protocol)
	}
	m.traffic(ProtocolJoin)
	return m
}

// protocolName returns the name of a protocol without prefix and version.
func protocolName(protocol string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(protocol, "skerry-"), "/")
	return name
}

// A trafficCounters counts the bytes of the connections of one protocol.
type trafficCounters struct{ received, sent prometheus.Counter }

func (m *peerMetrics) traffic(protocol string) trafficCounters {
	name := protocolName(protocol)
	return trafficCounters{m.bytes.WithLabelValues(name, "received"), m.bytes.WithLabelValues(name, "sent")}
}

// A countingConn counts its bytes.
type countingConn struct {
	*cryptotls.Conn
	traffic trafficCounters
}

// Read implements net.Conn.
func (c *countingConn) Read(b []byte) (int, error) {
	n, err := read(c.Conn, b)
	c.traffic.received.Add(float64(n))
	return n, err
}

// Write implements net.Conn.
func (c *countingConn) Write(b []byte) (int, error) {
	n, err := write(c.Conn, b)
	c.traffic.sent.Add(float64(n))
	return n, err
}

// dialed counts a dial.
func (m *peerMetrics) dialed(protocol string, err error) {
	outcome := dialDone
	switch {
	case errors.Is(err, ErrRefused):
		outcome = dialRefused
	case errors.Is(err, ErrOtherServer), errors.Is(err, ErrOtherCluster), errors.Is(err, ErrNodeKey):
		outcome = dialOther
	case err != nil:
		outcome = dialFailed
	}
	m.dials.WithLabelValues(protocolName(protocol), outcome).Inc()
}

// reasonOf returns the value of the label reason for a refusal.
func reasonOf(err error) string {
	switch {
	case errors.Is(err, ErrDuplicate):
		return reasonCopied
	case errors.Is(err, errRemoved):
		return reasonRemoved
	case errors.Is(err, ErrOtherCluster):
		return reasonCluster
	case errors.Is(err, errNoCertificate), errors.Is(err, errNoServer), errors.Is(err, ErrNodeKey):
		return reasonCertificate
	case errors.Is(err, errClosing), errors.Is(err, errNobody):
		return reasonBusy
	}
	return reasonOther
}

// Collectors returns the metrics of connections between nodes.
func (p *Peers) Collectors() []prometheus.Collector {
	return []prometheus.Collector{p.metrics.refused, p.metrics.dials, p.metrics.bytes}
}
