package directory

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
)

// Status returns the state of each directory, as this node sees it.
func (d *Directories) Status() (all []api.LDAPStatus) {
	for _, p := range d.current().all {
		f := p.findings()
		s := api.LDAPStatus{Name: p.spec.Name, Insecure: p.spec.Insecure, Findings: f.Problems}
		if t := p.lastFailure.Load(); t != nil {
			s.Problem = t.err.Error()
			s.Since = t.since
			s.Away = t.away
			s.Refused = errors.Is(t.err, ldap.ErrRefused)
		}
		if f.Away && !s.Away && !d.cfg.Leading() {
			s.Findings = append(s.Findings, "the leader cannot use "+s.Name+", so people who leave keep their tokens; "+
				"run skerry status on the leader")
		}
		for _, l := range p.cache.all() {
			if p.validDuringOutage(l) && p.accountUnchanged(l) {
				s.Remembered++
				if end := l.accepted.shown.Add(p.spec.KeepLogins); end.After(s.Until) {
					s.Until = end
				}
			}
		}
		all = append(all, s)
	}
	return all
}

// Problems returns a problem for each directory that refuses the registry's account, because that does not pass by
// itself. It reads only memory.
func (d *Directories) Problems() (all []problem.Problem) {
	for _, p := range d.set.Load().all {
		if t := p.lastFailure.Load(); t != nil && errors.Is(t.err, ldap.ErrRefused) {
			all = append(all, problem.LDAPRefused.New(t.err.Error()).About("ldap/"+p.spec.Name).
				Titled("The directory "+p.spec.Name+" rejects the registry's bind credentials."))
		}
	}
	return all
}

type metrics struct {
	logins      *prometheus.CounterVec
	seconds     prometheus.Histogram
	up, refused *prometheus.Desc
}

func newMetrics() metrics {
	m := metrics{
		logins: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_auth_ldap_logins_total",
			Help: "Passwords for directories that were checked, by result. Further requests with a known login do not count.",
		}, []string{"result"}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "skerry_auth_ldap_seconds", Help: "How long the directories take to decide about a login.",
			Buckets: []float64{.01, .05, .25, 1, 2, 5, 10},
		}),
		up: prometheus.NewDesc("skerry_auth_ldap_up", "1 if this node can use the directory.",
			[]string{"directory"}, nil),
		refused: prometheus.NewDesc("skerry_auth_ldap_refused", "1 if the directory rejects the registry's own account.",
			[]string{"directory"}, nil),
	}
	for _, result := range []string{"accepted", "remembered", "refused", "limited", "unavailable"} {
		m.logins.WithLabelValues(result)
	}
	return m
}

// count counts a login. result is for a login without an error.
func (m metrics) count(result string, err error) {
	switch {
	case errors.Is(err, auth.ErrBadCredentials):
		result = "refused"
	case errors.As(err, new(*auth.LimitError)):
		result = "limited"
	case err != nil:
		result = "unavailable"
	}
	m.logins.WithLabelValues(result).Inc()
}

// Describe implements [prometheus.Collector].
func (d *Directories) Describe(to chan<- *prometheus.Desc) {
	d.metrics.logins.Describe(to)
	d.metrics.seconds.Describe(to)
	to <- d.metrics.up
	to <- d.metrics.refused
}

// Collect implements [prometheus.Collector].
func (d *Directories) Collect(to chan<- prometheus.Metric) {
	d.metrics.logins.Collect(to)
	d.metrics.seconds.Collect(to)
	for _, p := range d.current().all {
		up, refused := 1.0, 0.0
		if t := p.lastFailure.Load(); t != nil {
			up = 0
			if errors.Is(t.err, ldap.ErrRefused) {
				refused = 1
			}
		}
		to <- prometheus.MustNewConstMetric(d.metrics.up, prometheus.GaugeValue, up, p.spec.Name)
		to <- prometheus.MustNewConstMetric(d.metrics.refused, prometheus.GaugeValue, refused, p.spec.Name)
	}
}
