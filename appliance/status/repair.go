package status

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/build"
)

// WithoutMetadata returns the state of a node that waits for its repair. It needs only Settings, Started and Addr.
func (p *Parts) WithoutMetadata(message string) api.Status {
	return api.Status{
		Version: build.Version(), Node: p.Settings.Node, Started: p.Started, Address: p.Addr.String(),
		WriteError: message, Partial: true, Repair: api.RepairStatus{Pending: true}, Conditions: []api.Condition{},
		Integrity: []api.IntegrityProblem{{Reason: string(problem.MetadataCorrupt), Message: message}},
		Problems:  []problem.Problem{problem.MetadataCorrupt.New(message)},
	}
}

// RepairCollectors returns the metrics of a node that waits for its repair.
func RepairCollectors(status func() api.Status) []prometheus.Collector {
	return []prometheus.Collector{
		health.Collector(func(context.Context) (api.Status, error) { return status(), nil }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_meta_corrupt", Help: "1 while the metadata is corrupt.",
		}, func() float64 { return 1 }),
	}
}
