package health_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/tls"
)

// serviceMetric returns the answers of the metric, as "PULLS PUSHES".
func serviceMetric(t *testing.T, s api.Status, failure error) string {
	t.Helper()
	metrics := prometheus.NewPedanticRegistry()
	metrics.MustRegister(health.Collector(func(context.Context) (api.Status, error) { return s, failure }))
	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{}
	for _, m := range families[len(families)-1].GetMetric() {
		if m.GetGauge().GetValue() == 1 {
			answers[m.GetLabel()[1].GetValue()] += m.GetLabel()[0].GetValue()
		}
	}
	return answers["pulls"] + " " + answers["pushes"]
}

// certificates gives a status some certificates, each of which has expired or not.
func certificates(mayPass bool, expired ...bool) func(*api.Status) {
	return func(s *api.Status) {
		s.TLS.MayPass = mayPass
		for _, e := range expired {
			s.TLS.Certificates = append(s.TLS.Certificates, api.Certificate{Expired: e})
		}
	}
}

// expiredRoute gives a status the expired certificate of a route, and a valid one for the registry's own names.
func expiredRoute(s *api.Status) {
	s.TLS.Certificates = []api.Certificate{{From: tls.FromHosts, Expired: true}, {From: tls.FromFiles}}
}

func TestTheSummaryAndTheMetricGiveTheSameAnswers(t *testing.T) {
	t.Parallel()
	for i, tc := range []struct {
		change           func(*api.Status)
		answers, summary string
	}{
		{func(*api.Status) {}, "yes yes", "All is well"},
		{func(s *api.Status) { s.WriteReady = false }, "yes no", "Images can be pulled, but not pushed."},
		{func(s *api.Status) { s.Storage.WriteError = "x" }, "yes some", "Images can be pulled, but pushes can fail."},
		{func(s *api.Status) { s.Cluster.Cut = 1 }, "some yes", "Pulls of some images can fail."},
		{func(s *api.Status) { s.Cluster.Lost, s.WriteReady = 1, false }, "some no", "Pulls of some images can fail, and"},
		{func(s *api.Status) { s.Cluster.Cut, s.Cluster.PullsUnknown = 1, true }, "some yes", "Pulls of some images"},
		{func(s *api.Status) { s.Storage.Error = "x" }, "some some", "Pulls and pushes can fail."},
		{func(s *api.Status) { s.Behind = true }, "some some", "Pulls and pushes can fail."},
		{func(s *api.Status) { s.Cluster.PullsUnknown = true }, "unknown yes", "It is unknown whether all pulls work."},
		{func(s *api.Status) { s.Unknown, s.WriteReady = []string{"x"}, false }, "unknown no", "It is unknown"},
		{func(s *api.Status) { s.Partial = true }, "unknown unknown", "It is unknown"},
		{func(s *api.Status) { s.ReadReady = false }, "no no", "Images cannot be pulled here."},
		{certificates(false, false), "yes yes", "All is well"},
		{certificates(true, false), "yes yes", "All is well"},
		{certificates(false, true, true), "no no", "Images cannot be pulled here."},
		{certificates(false, true, false), "some some", "Pulls and pushes can fail."},
		{expiredRoute, "unknown unknown", "It is unknown whether images can be pulled and pushed."},
		{certificates(true, true), "unknown unknown", "It is unknown whether images can be pulled and pushed."},
	} {
		s := well()
		tc.change(&s)
		v := health.Judge(s)
		if fmt.Sprintf("%s %s", v.Pulls, v.Pushes) != tc.answers || !strings.HasPrefix(v.Summary, tc.summary) {
			t.Errorf("row %d: got %+v, want %s and %q", i, v, tc.answers, tc.summary)
		}
		if got := serviceMetric(t, s, nil); got != tc.answers {
			t.Errorf("row %d: the metric has %s, want %s", i, got, tc.answers)
		}
	}

	if got := serviceMetric(t, well(), errors.New("no status")); got != "unknown unknown" {
		t.Errorf("without a status, the metric has %s", got)
	}
}
