package node_test

import (
	"net/http"
	"path/filepath"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"skerry.dev/skerry/appliance"
)

// startWithMetrics starts an appliance with a listener for scrapers.
func startWithMetrics(t *testing.T, cfg appliance.Config) *node {
	t.Helper()
	if cfg.Data == "" {
		cfg.Data = filepath.Join(t.TempDir(), "data")
	}
	cfg.MetricsListen = "127.0.0.1:0"
	return start(t, cfg)
}

// scrape reads all metrics from the listener for scrapers.
func (n *node) scrape() map[string]*dto.MetricFamily {
	n.t.Helper()
	resp, err := http.Get(n.metrics + "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return families
}

// metric is the value of a series; a test fails that asks for one that is not there.
func (n *node) metric(name string, labels ...string) float64 {
	n.t.Helper()
	family := n.scrape()[name]
	for _, m := range family.GetMetric() {
		if hasLabels(m, labels) {
			switch family.GetType() {
			case dto.MetricType_COUNTER:
				return m.GetCounter().GetValue()
			case dto.MetricType_HISTOGRAM:
				return float64(m.GetHistogram().GetSampleCount())
			default:
				return m.GetGauge().GetValue()
			}
		}
	}
	n.t.Fatalf("no series %s %v", name, labels)
	return 0
}

// hasLabels says whether a series has all of these labels, names and values in turn.
func hasLabels(m *dto.Metric, labels []string) bool {
	has := map[string]string{}
	for _, l := range m.GetLabel() {
		has[l.GetName()] = l.GetValue()
	}
	for i := 0; i < len(labels); i += 2 {
		if has[labels[i]] != labels[i+1] {
			return false
		}
	}
	return true
}
