package meta

import "github.com/prometheus/client_golang/prometheus"

// A quotaCollector collects how much of each quota is used. There are at most quotasMax quotas.
type quotaCollector struct{ db *DB }

// quotaMetric returns the description of a metric with a value for each quota.
func quotaMetric(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("skerry_quota_"+name, help, []string{"quota"}, nil)
}

func usedBytes() *prometheus.Desc {
	return quotaMetric("used_bytes", "Bytes of images that the namespace or repository of a quota has.")
}

func hardBytes() *prometheus.Desc {
	return quotaMetric("hard_bytes", "Bytes of images that a quota allows.")
}

func usedTags() *prometheus.Desc {
	return quotaMetric("used_tags", "Tags that the namespace or repository of a quota has.")
}

func hardTags() *prometheus.Desc { return quotaMetric("hard_tags", "Tags that a quota allows.") }

func usedRepositories() *prometheus.Desc {
	return quotaMetric("used_repositories", "Repositories that the namespace of a quota has.")
}

func hardRepositories() *prometheus.Desc {
	return quotaMetric("hard_repositories", "Repositories that a quota allows.")
}

// Describe implements prometheus.Collector.
func (quotaCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		usedBytes(), hardBytes(), usedTags(), hardTags(), usedRepositories(), hardRepositories(),
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c quotaCollector) Collect(to chan<- prometheus.Metric) {
	all, err := c.db.Quotas()
	if err != nil {
		to <- prometheus.NewInvalidMetric(hardBytes(), err)
		return
	}
	for _, q := range all {
		u, err := c.db.QuotaUsage(q)
		if err != nil {
			to <- prometheus.NewInvalidMetric(usedBytes(), err)
			return
		}
		gauge := func(desc *prometheus.Desc, v int64) {
			to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(v), q.Name)
		}
		if q.Bytes > 0 {
			gauge(usedBytes(), u.Bytes)
			gauge(hardBytes(), q.Bytes)
		}
		if q.Tags > 0 {
			gauge(usedTags(), u.Tags)
			gauge(hardTags(), q.Tags)
		}
		if q.Repositories > 0 {
			gauge(usedRepositories(), u.Repositories)
			gauge(hardRepositories(), q.Repositories)
		}
	}
}
