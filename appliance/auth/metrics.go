package auth

import "github.com/prometheus/client_golang/prometheus"

// refusalCounters counts refused logins by method and result.
type refusalCounters struct {
	all             *prometheus.CounterVec
	failed, limited map[Method]prometheus.Counter // immutable
}

func newRefusalCounters() refusalCounters {
	c := refusalCounters{
		all: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_auth_login_failures_total",
			Help: "Rejected logins, by method and result: wrong credentials (failed), or too many attempts (limited).",
		}, []string{"method", "result"}),
		failed: map[Method]prometheus.Counter{}, limited: map[Method]prometheus.Counter{},
	}
	for _, m := range []Method{MethodPassword, MethodToken, MethodOIDC, MethodKubernetes} {
		c.failed[m] = c.all.WithLabelValues(string(m), "failed")
		c.limited[m] = c.all.WithLabelValues(string(m), "limited")
	}
	c.failed[methodRegistry], c.limited[methodRegistry] = c.failed[MethodToken], c.limited[MethodToken]
	return c
}

// Collectors returns the metrics of logins.
func (a *Authority) Collectors() []prometheus.Collector {
	return []prometheus.Collector{a.refusals.all}
}
