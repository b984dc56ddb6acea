package gc

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
)

// jobMetrics has the metrics of a maintenance task that runs from time to time.
type jobMetrics struct {
	runs              *prometheus.CounterVec
	succeeded, failed prometheus.Counter // of runs
	success, duration prometheus.Gauge
}

// newJobMetrics returns the metrics of a task. part is in their names, and what is a run of the task in their helps.
// never describes the value of the last success before there was one.
func newJobMetrics(part, what, never string) *jobMetrics {
	j := &jobMetrics{
		runs: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_" + part + "_runs_total",
			Help: "How often a " + what + " has ended, by result. Cancelled runs are not counted.",
		}, []string{"result"}),
		success: gauge(part+"_last_success_timestamp_seconds",
			"When a "+what+" last succeeded; "+never+"."),
		duration: gauge(part+"_last_duration_seconds", "How long the last "+what+" took."),
	}
	j.succeeded = j.runs.WithLabelValues("success")
	j.failed = j.runs.WithLabelValues("failure")
	return j
}

// Collectors returns the metrics of the job.
func (j *jobMetrics) Collectors() []prometheus.Collector {
	return []prometheus.Collector{j.runs, j.success, j.duration}
}

// observe counts a run that started at begun and ends now. It ignores dry runs, and runs that were canceled, were
// requested with invalid parameters, or have to wait. err is a pointer so that ended can be deferred.
func (j *jobMetrics) observe(rehearsal bool, begun time.Time, err *error) {
	if rehearsal || errors.Is(*err, context.Canceled) || errors.Is(*err, api.ErrInvalid) || mustWait(*err) {
		return
	}
	j.duration.Set(time.Since(begun).Seconds())
	if *err != nil {
		j.failed.Inc()
		return
	}
	j.succeeded.Inc()
	j.success.SetToCurrentTime()
}
