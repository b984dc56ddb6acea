package gc

import (
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

// retentionStatus returns the state of the RetentionPolicy objects, or nil if no rule deletes tags. p has the schedule.
func (g *Collector) retentionStatus(p resource.Pruner) *api.RetentionStatus {
	rules, err := g.Objects.RetentionRules()
	if err != nil {
		return &api.RetentionStatus{Error: err.Error()}
	}
	s := api.RetentionStatus{Next: g.NextRun(objects.RetentionJob, p)}
	for _, r := range rules {
		if !r.Suspend && !r.KeepsAll() {
			s.Rules++
		}
	}
	if s.Rules == 0 {
		return nil
	}
	return &s
}

// NextRetention returns the next time on the schedule of retention.
func (g *Collector) NextRetention() (time.Time, error) {
	p, err := g.Objects.Pruner()
	if err != nil {
		return time.Time{}, err
	}
	return g.NextRun(objects.RetentionJob, p), nil
}
