package webhook

import (
	"context"
	"crypto/rand"
	"time"

	"skerry.dev/skerry/kube/resource"
)

// healthLooks is how often the condition is read while it settles.
const healthLooks = 3

// A health is the condition Degraded of the registry, as its leader sees it. The zero value means that the registry has
// no problem.
type health struct {
	Reason  string `json:"reason,omitempty"` // "" if the registry is not degraded
	Message string `json:"message,omitempty"`
}

// A healthWatcher finds out when the health has changed. It is owned by one goroutine.
type healthWatcher struct {
	conditions func() ([]resource.Condition, error)
	settles    time.Duration // how long the health must stay the same

	polled, since time.Time
	seen          health
}

// poll returns the health. settled is false as long as it may be temporary.
func (h *healthWatcher) poll() (now health, settled bool, err error) {
	if time.Since(h.polled) < h.settles/healthLooks {
		return h.seen, false, nil
	}
	h.polled = time.Now()
	all, err := h.conditions()
	if err != nil {
		return h.seen, false, err
	}
	for _, c := range all {
		if c.Type == "Degraded" && c.Status == "True" {
			now = health{c.Reason, c.Message}
		}
	}
	if now.Reason != h.seen.Reason || h.since.IsZero() {
		h.since = h.polled
	}
	h.seen = now
	return now, h.polled.Sub(h.since) >= h.settles, nil
}

// reportHealth adds an event to the queue if the webhook does not know this health.
func (w *worker) reportHealth(ctx context.Context, hook resource.Webhook) error {
	w.mu.Lock()
	now := w.health
	w.mu.Unlock()
	if now == nil || now.Reason == w.queue.state.Degraded || !hook.WantsHealth() {
		return nil
	}
	w.queue.add(event{
		ID: rand.Text(), Kind: resource.DegradedEvent, Time: w.Cluster.Clock.Now().UTC(), Health: now,
	})
	if err := w.queue.save(ctx); err != nil {
		return err
	}
	s := w.queue.state
	s.Degraded = now.Reason
	return w.queue.setState(ctx, s)
}
