package updates

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
)

// statusTimeout limits [Service.Status], because a status must also answer while the storage does not.
const statusTimeout = 5 * time.Second

// Status returns the state of the service, or nil without an UpdateGraph. It does not check the components of releases,
// because that may take seconds.
func (s *Service) Status(ctx context.Context) *api.UpdatesStatus {
	if object, _ := s.object(); object.Version == 0 { // other parts of the status report metadata that cannot be read
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	v, err := s.View(ctx)
	if err != nil {
		return &api.UpdatesStatus{Problem: "The graph data cannot be read: " + err.Error()}
	}
	status := &api.UpdatesStatus{GraphData: v.spec.GraphData, GraphDataTime: v.dataTime()}
	if len(v.Lacks) > 0 {
		l := v.Lacks[0]
		status.Problem = l.Image + ": " + l.Why + "."
		if l.Kind == LackGraphData {
			status.Problem += " Load a bundle that was made with graph: true, or correct spec.graphData of " + objectName + "."
		}
		return status
	}
	found := false
	if err := v.eachSigned(ctx, func(*Release) bool { found = true; return false }); err != nil {
		status.Problem = "The releases cannot be read: " + err.Error()
	} else if !found {
		status.Problem = "No release in " + strings.Join(v.spec.Repositories, " or ") + " is signed by a key of " +
			objectName + ". Load a bundle with releases, or correct spec.repositories and spec.keys."
	}
	return status
}

// dataTime returns when the graph data were made. If their files have no times, it returns when they came here. It
// returns zero without graph data.
func (v *View) dataTime() time.Time {
	if v.Data == nil {
		return time.Time{}
	}
	if !v.Data.Time.IsZero() {
		return v.Data.Time
	}
	m, _, _ := v.s.cfg.Meta.StatManifest(v.spec.Data()) // zero if they were deleted in the meantime
	return m.Pushed
}

// Collectors returns the metrics of the service.
func (s *Service) Collectors() []prometheus.Collector {
	return []prometheus.Collector{ageCollector{s, prometheus.NewDesc("skerry_updates_graph_age_seconds",
		"Age of the graph data of the update service. Clusters do not learn of risks that were found since.", nil, nil)}}
}

// ageCollector has the metric, which is absent without graph data.
type ageCollector struct {
	s    *Service
	desc *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (a ageCollector) Describe(to chan<- *prometheus.Desc) { to <- a.desc }

// Collect implements prometheus.Collector.
func (a ageCollector) Collect(to chan<- prometheus.Metric) {
	if object, _ := a.s.object(); object.Version == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	if v, err := a.s.View(ctx); err == nil && v.Data != nil {
		to <- prometheus.MustNewConstMetric(a.desc, prometheus.GaugeValue, max(0, a.s.cfg.Now().Sub(v.dataTime()).Seconds()))
	}
}
