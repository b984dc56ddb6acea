package peer

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// These are the outcomes of a request to another node, as far as this node knows them.
const (
	outcomeDone       = "done"
	outcomeRefused    = "refused"    // the node answered with an error
	outcomeUnanswered = "unanswered" // the node may have acted or not
	outcomeUnsent     = "unsent"     // the node has not acted
)

// callNames returns the names of requests in metrics, by their paths.
func callNames() map[string]string {
	return map[string]string{
		pathCommands: "command", pathReadIndex: "read-index", pathStatus: "status", pathBlobs: "blob", pathWant: "want",
		pathCopies: "copies", pathConfirm: "confirm", pathSnapshot: "snapshot",
		pathProgress: "progress", pathRelay: "relay", pathRelayOpen: "relay", pathRelayEnd: "relay",
		pathRenew: "renew", pathSweep: "sweep", pathRelease: "release", pathPublic + "/": "client", pathJoin: "join",
	}
}

// metrics are the metrics of a [Client].
type metrics struct {
	names     map[string]string
	requests  *prometheus.CounterVec
	durations *prometheus.HistogramVec
}

func newMetrics() *metrics {
	m := &metrics{
		names: callNames(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_peer_requests_total",
			Help: "Requests of this node to others, those of clients that it passed on (client) included: done, rejected by " +
				"the other node, unanswered, or not even sent, because it could not be reached.",
		}, []string{"call", "outcome"}),
		durations: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "skerry_peer_request_duration_seconds",
			Help:    "How long other nodes took to start their responses, connecting to them included.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 9), // to 33 s
		}, []string{"call"}),
	}
	for _, call := range m.names {
		m.durations.WithLabelValues(call)
		for _, outcome := range []string{outcomeDone, outcomeRefused, outcomeUnanswered, outcomeUnsent} {
			m.requests.WithLabelValues(call, outcome)
		}
	}
	return m
}

// observe counts a request that was sent by this node.
func (m *metrics) observe(req *http.Request, begun time.Time, resp *http.Response, err error) {
	call := m.names[req.URL.Path]
	for _, open := range []string{pathBlobs, pathPublic + "/"} { // the path continues with a digest, or the client's path
		if strings.HasPrefix(req.URL.Path, open) {
			call = m.names[open]
		}
	}
	outcome := outcomeDone
	switch {
	case errors.Is(err, ErrNotSent):
		outcome = outcomeUnsent
	case err != nil:
		outcome = outcomeUnanswered
	case resp.Header.Get(headerError) != "", call != m.names[pathPublic+"/"] && resp.StatusCode/100 != 2:
		outcome = outcomeRefused
	}
	m.requests.WithLabelValues(call, outcome).Inc()
	m.durations.WithLabelValues(call).Observe(time.Since(begun).Seconds())
}

// Collectors returns the metrics of the client.
func (c *Client) Collectors() []prometheus.Collector {
	return []prometheus.Collector{c.metrics.requests, c.metrics.durations}
}
