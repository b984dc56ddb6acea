package scans

import (
	"cmp"
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
)

type collector struct {
	service                        *Service
	stale, built, images, critical *prometheus.Desc
	denied                         *prometheus.Desc
}

// Collectors returns the metrics. Only the scanning node has them.
func (s *Service) Collectors() []prometheus.Collector {
	return []prometheus.Collector{collector{
		service: s,
		stale: prometheus.NewDesc("skerry_scan_database_stale",
			"1 if the scan results are from a stale vulnerability database or from none, or cannot be read.", nil, nil),
		built: prometheus.NewDesc("skerry_scan_database_timestamp_seconds",
			"When the vulnerability database of the scan results was built; 0 without one.", nil, nil),
		images: prometheus.NewDesc("skerry_scan_images",
			"Images by the coverage of their vulnerability scan.", []string{"coverage"}, nil),
		critical: prometheus.NewDesc("skerry_scan_critical_images_in_use",
			"Deployed or recently pulled images with a fixable critical vulnerability that is not ignored.", nil, nil),
		denied: prometheus.NewDesc("skerry_scan_gate_denied_images",
			"Images that the gate denies, by their verdict: waiting or failed.", []string{"verdict"}, nil),
	}}
}

// Describe implements [prometheus.Collector].
func (c collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.stale, c.built, c.images, c.critical, c.denied} {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (c collector) Collect(to chan<- prometheus.Metric) {
	if _, here, _ := c.service.duty(); !here { // the status reports an error
		return
	}
	gauge := func(d *prometheus.Desc, value int, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	s := c.service.Status(context.Background())
	if s != nil {
		if gate := cmp.Or(s.Gate, new(api.GateStatus)); gate.Error == "" {
			gauge(c.denied, gate.Waiting, "waiting")
			gauge(c.denied, gate.Failed, "failed")
		}
	}
	if s == nil || s.Error != "" { // the counts are unknown, not 0
		gauge(c.stale, 1)
		return
	}
	var stale, built int
	if s.Database != nil {
		built = int(s.Database.Built.Unix())
	}
	if s.Database == nil || s.Database.Stale {
		stale = 1
	}
	gauge(c.stale, stale)
	gauge(c.built, built)
	gauge(c.images, s.Images.Covered, "covered")
	gauge(c.images, s.Images.Incomplete, "incomplete")
	gauge(c.images, s.Images.Pending, "pending")
	gauge(c.critical, s.CriticalInUse)
}
