package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

const (
	checkMax = 15 * time.Second // for a check in the background

	// Within applyPeriod, all applies together wait applyWaitMax for endpoints. Each further one waits applyWaitMin.
	applyPeriod  = 15 * time.Second
	applyWaitMax = 2 * time.Second
	applyWaitMin = 50 * time.Millisecond

	// checkFailed begins the problem of a failed check. It is stored, and must not change.
	checkFailed = "cannot connect to the endpoint: "
)

// portsAndTimes matches the parts of an error that differ in each attempt.
var portsAndTimes = lazy.Regexp(`:\d+`)

// A checkResult tells whether the endpoint was reachable after the last change of a webhook.
type checkResult struct {
	Settings digest.Digest `json:"settings"`          // see settingsDigest
	Problem  string        `json:"problem,omitempty"` // "" once a check or a delivery has succeeded
}

// same reports whether two results are equal except for ports and times, which are not worth a write.
func (r checkResult) same(other checkResult) bool {
	return r.Settings == other.Settings &&
		portsAndTimes().ReplaceAllString(r.Problem, "") == portsAndTimes().ReplaceAllString(other.Problem, "")
}

// settingsDigest identifies the settings of a webhook, and does not reveal its URL.
func settingsDigest(hook resource.Webhook) digest.Digest {
	hook.Created = time.Time{} // its text depends on the node's time zone
	return digest.FromString(fmt.Sprint(hook))
}

// isFailedCheck reports whether a problem comes from a check. Such a problem causes no event.
func isFailedCheck(p problem.Problem) bool {
	return p.Reason == problem.WebhookFails && problem.CauseCheckFailed.In(p.Text)
}

// Warning returns why a webhook that a user has just applied may get no events, or "". It connects to the endpoint only
// if the webhook has changed. It waits briefly, because the leader repeats the check for the status.
func (s *Sender) Warning(ctx context.Context, hook resource.Webhook, change objects.WebhookChange) string {
	if hook.Suspend {
		return ""
	}
	if s.Settings.Isolated {
		return "the endpoint was not checked, because the registry runs with --isolated"
	}
	if !change.Changed {
		status, err := StatusOf(s.Objects, hook)
		if err != nil {
			return "cannot read the status: " + err.Error()
		}
		return status.Problem
	}
	if err := checkReferences(s.Objects, hook); err != nil {
		return err.Error()
	}

	var greeted <-chan error
	if hook.Format == resource.Slack && change.NewURL {
		greeted = s.greet(ctx, hook)
	}
	if change.Unattended {
		return ""
	}

	began := time.Now()
	defer func() { s.applyWaits.spend(time.Since(began)) }()
	if greeted != nil {
		return greetingWarning(greeted, s.applyWaits.remaining())
	}
	switch err := s.connect(ctx, hook, s.applyWaits.remaining()); {
	case errors.Is(err, errSilent):
		return fmt.Sprintf("the endpoint has not responded yet, and may be unreachable; run skerry webhook list after %s",
			sendMax)
	case errors.Is(err, errUnclear):
		return err.Error()
	case err != nil:
		return checkFailed + err.Error()
	}
	return ""
}

// A waitBudget keeps an apply of many webhooks fast. The zero value is ready, and safe for concurrent use.
type waitBudget struct {
	mu    sync.Mutex // guards the other fields
	since time.Time
	spent time.Duration
}

func (b *waitBudget) remaining() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.since) >= applyPeriod {
		b.since, b.spent = time.Now(), 0
	}
	return max(applyWaitMax-b.spent, applyWaitMin)
}

func (b *waitBudget) spend(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spent += d
}

// A checkRetry is the schedule for repeating a check.
type checkRetry struct {
	settings digest.Digest
	pause    time.Duration
	at       time.Time
}

// due returns a channel that gets a value at the time of the next check, or nil if none is scheduled.
func (r checkRetry) due() <-chan time.Time {
	if r.at.IsZero() {
		return nil
	}
	return time.After(time.Until(r.at))
}

// checkEndpoint checks the endpoint, unless it has asked for a pause, or its CA or Secret is unusable.
func (w *worker) checkEndpoint(ctx context.Context, hook resource.Webhook) error {
	held := w.queue.state.Hold.remaining(hook.URL, w.Cluster.Clock.Now()) > 0
	if !w.queue.needsCheck(hook) || held || checkReferences(w.Objects, hook) != nil {
		w.recheck = checkRetry{}
		return nil
	}
	return w.checkIfDue(ctx, hook, func(ctx context.Context) error { return w.connect(ctx, hook, checkMax) })
}

// checkIfDue calls connect, and stores the result. It schedules another check, so that a warning ends without a person.
func (w *worker) checkIfDue(ctx context.Context, hook resource.Webhook, connect func(context.Context) error) error {
	result := checkResult{Settings: settingsDigest(hook)}
	if w.recheck.settings != result.Settings {
		w.recheck = checkRetry{settings: result.Settings}
	}
	if time.Now().Before(w.recheck.at) {
		return nil
	}

	checking, stop := context.WithCancel(ctx)
	defer stop()
	w.stopOnChange(hook, stop)
	failure := connect(checking)
	if checking.Err() != nil {
		return ctx.Err()
	}
	w.recheck.pause = min(cmp.Or(2*w.recheck.pause, retryFirst), retryMax)
	w.recheck.at = time.Now().Add(w.recheck.pause)

	state := w.queue.state
	if failure != nil && state.Check.Settings != result.Settings {
		w.Log.WarnContext(ctx, "a webhook may be unreachable", "webhook", hook.Name, "err", failure)
	}
	if failure != nil && !errors.Is(failure, errUnclear) {
		result.Problem = checkFailed + failure.Error()
	}
	if result.same(state.Check) {
		return nil
	}
	state.Check = result
	return w.queue.setState(ctx, state)
}

// stopOnChange calls stop when the settings differ from hook. Otherwise the check of a wrong URL would delay the events
// for the corrected one.
func (w *worker) stopOnChange(hook resource.Webhook, stop context.CancelFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopCheck = stop
	if settingsDigest(w.hook) != settingsDigest(hook) {
		stop()
	}
}
