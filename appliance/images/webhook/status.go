package webhook

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// shownMax is how many dead letters the status of an object has.
const shownMax = 10

// Status returns the state of the deliveries for a webhook. It is the same on every node. Events that the leader is
// just sending do not count as waiting.
func Status(db *meta.DB, hook resource.Webhook) (resource.WebhookStatus, error) {
	stored, err := db.ResourcesIn(string(pageKind), hook.UID)
	if err != nil {
		return resource.WebhookStatus{}, err
	}
	var s resource.WebhookStatus
	for _, r := range stored {
		p, err := pageKind.Decode(r)
		if err != nil {
			return s, err
		}
		s.Waiting += len(p.Events)
	}
	is, err := loadState(db, hook.UID)
	if err != nil {
		return s, err
	}
	s.Problem = is.shownProblem()
	if s.Problem != "" {
		s.FailingSince = is.FailingSince
	}
	for _, result := range []checkResult{is.GivenUp, is.Check} {
		if s.Problem == "" && result.Settings == settingsDigest(hook) {
			s.Problem = result.Problem
		}
	}
	s.DeadLetters = len(is.Dead)
	for _, d := range slices.Backward(is.Dead[max(0, len(is.Dead)-shownMax):]) {
		s.LastDeadLetters = append(s.LastDeadLetters, resource.DeadLetter{
			ID: d.ID, Event: d.Kind, Image: d.image(), Time: d.Time, Problem: d.Problem,
		})
	}
	return s, nil
}

// Status returns the state of the deliveries to all webhooks, in the order of their names.
func (s *Sender) Status() (all []api.WebhookStatus, err error) {
	for name, hook := range s.Objects.Effective().Webhooks.All() {
		is, err := StatusOf(s.Objects, hook)
		if err != nil {
			return nil, err
		}
		all = append(all, api.WebhookStatus{
			Name: name, Waiting: is.Waiting, DeadLetters: is.DeadLetters, Problem: is.Problem,
		})
	}
	return all, nil
}

// metrics are the metrics of the webhooks. Each node reports what waits, and counts only its own deliveries.
type metrics struct {
	Config
	deliveries    *prometheus.CounterVec
	dropped       *prometheus.CounterVec
	waiting, dead *prometheus.Desc
}

func newMetrics(cfg Config) *metrics {
	labels := []string{"webhook"}
	return &metrics{
		Config: cfg,
		deliveries: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_webhook_deliveries_total", Help: "Requests to webhooks, by result: accepted or failed.",
		}, []string{"webhook", "result"}),
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_webhook_dropped_pulls_total",
			Help: "Events for pulls that were dropped: too many waited, or the program did not accept them.",
		}, labels),
		waiting: prometheus.NewDesc("skerry_webhook_waiting_events", "Events that a webhook did not accept yet.",
			labels, nil),
		dead: prometheus.NewDesc("skerry_webhook_dead_letters", "Events that were given up; see spec.sendAgain of the "+
			"Webhook.", labels, nil),
	}
}

// The results of requests.
const (
	resultAccepted = "accepted"
	resultFailed   = "failed"
)

// sent counts a request.
func (m *metrics) sent(webhook string, err error) {
	result := resultAccepted
	if err != nil {
		result = resultFailed
	}
	m.deliveries.WithLabelValues(webhook, result).Inc()
}

// Collectors returns the metrics of the webhooks.
func (s *Sender) Collectors() []prometheus.Collector {
	return []prometheus.Collector{s.metrics}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(to chan<- *prometheus.Desc) {
	to <- m.waiting
	to <- m.dead
	m.deliveries.Describe(to)
	m.dropped.Describe(to)
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(to chan<- prometheus.Metric) {
	for name, hook := range m.Objects.Effective().Webhooks.All() {
		s, err := Status(m.Meta.DB, hook)
		if err != nil {
			to <- prometheus.NewInvalidMetric(m.waiting, err)
			continue
		}
		to <- prometheus.MustNewConstMetric(m.waiting, prometheus.GaugeValue, float64(s.Waiting), name)
		to <- prometheus.MustNewConstMetric(m.dead, prometheus.GaugeValue, float64(s.DeadLetters), name)
		for _, result := range []string{resultAccepted, resultFailed} { // so that both exist before the first request
			m.deliveries.WithLabelValues(name, result)
		}
		m.dropped.WithLabelValues(name)
	}
	m.deliveries.Collect(to)
	m.dropped.Collect(to)
}
