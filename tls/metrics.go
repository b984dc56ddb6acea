package tls

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Collectors returns the metrics about the expiry of the certificates.
func (p *Public) Collectors() []prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"certificate"}, nil)
	}
	return []prometheus.Collector{expiryCollector{
		p, desc("skerry_tls_certificate_not_after_timestamp_seconds",
			"Expiry time of the certificates for clients, and of the authority that clients trust. "+
				"certificate is server, authority, acme or hosts. Of several certificates, and in a chain, the first to "+
				"expire counts."),
		desc("skerry_tls_certificate_renew_by_timestamp_seconds",
			"Latest time at which the certificate should have been replaced: a quarter of its life before its end, "+
				"but at most 14 days (authority: 90 days). Of several certificates, the first counts. The time "+
				"is in the past if clients reject the certificate."),
	}}
}

// An expiryCollector collects when the certificates in use expire and when they must be renewed.
type expiryCollector struct {
	public            *Public
	notAfter, renewBy *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (e expiryCollector) Describe(to chan<- *prometheus.Desc) {
	to <- e.notAfter
	to <- e.renewBy
}

// Collect implements prometheus.Collector.
func (e expiryCollector) Collect(to chan<- prometheus.Metric) {
	ends := map[string]time.Time{}
	due := map[string]time.Time{}
	first := func(of map[string]time.Time, kind string, at time.Time) {
		if known, ok := of[kind]; !ok || at.Before(known) {
			of[kind] = at
		}
	}
	for _, s := range e.public.Status().Certificates {
		kind := "server"
		if s.From == FromACME || s.From == FromHosts {
			kind = s.From
		}
		if !s.NotAfter.IsZero() {
			first(ends, kind, s.NotAfter)
			first(due, kind, s.RenewBy)
		}
	}
	if e.public.localCA != nil {
		ca := e.public.localCA.issued.Load().ca.cert
		ends["authority"], due["authority"] = ca.NotAfter, renewBy(ca, authorityNotice)
	}
	for desc, times := range map[*prometheus.Desc]map[string]time.Time{e.notAfter: ends, e.renewBy: due} {
		for kind, at := range times {
			to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(at.Unix()), kind)
		}
	}
}
