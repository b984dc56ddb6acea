package webhook

import (
	"context"
	"crypto/rand"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	lookEvery  = 2 * time.Second // how often the webhooks are compared with the objects
	gatherFor  = 100 * time.Millisecond
	retryFirst = time.Second
	retryMax   = time.Minute
	saveEvery  = time.Second // while events are accepted or given up one after the other
	saveMax    = 2 * time.Second
	refusedMax = 5 // attempts for an event that the program refuses
)

// Config has what a [Sender] needs. All fields are required.
type Config struct {
	Version  string
	Settings config.Config
	Log      *slog.Logger
	Cluster  *cluster.Cluster
	Objects  *objects.Objects
	Meta     *meta.Store

	// Problems returns the problems of the status, and those that it cannot show now.
	Problems func(context.Context) (found, unchecked []problem.Problem)
}

// A Sender sends events to the webhooks. It is safe for concurrent use.
type Sender struct {
	Config
	network  *remote.Network
	metrics  *metrics
	instance string // identifies this process
	pulls    pullBuffer
	idle     *idleWorkers

	applyWaits waitBudget
}

// New returns a Sender. The caller must run it.
func New(cfg Config) *Sender {
	idle := &idleWorkers{added: make(chan struct{}, 1), all: map[*worker]resource.Webhook{}}
	return &Sender{Config: cfg, network: remote.NewNetwork(), metrics: newMetrics(cfg), instance: rand.Text(), idle: idle}
}

// Run stores the events for the pulls from this node, and sends all events while this node leads, until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	var storing sync.WaitGroup
	defer storing.Wait()
	storing.Go(func() { s.storePulls(ctx) }) // ends after ctx
	return s.Cluster.WhileLeading(ctx, s.lead)
}

// lead runs one worker for each webhook until ctx ends.
func (s *Sender) lead(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	workers := map[string]*worker{} // by UID
	health := healthWatcher{conditions: s.Objects.Conditions, settles: s.Settings.HealthTime}
	problems := problemWatcher{list: s.Problems, settles: s.Settings.HealthTime}
	running.Go(func() { s.idle.run(ctx, s.Meta) }) // ends with ctx

	var marks [3]logMark // of the last rounds; a new webhook is younger than the first one
	pacer := wait.NewPacer(min(lookEvery, health.settles), s.Meta.Changed)
	for first := true; first || pacer.Next(ctx, len(workers) == 0); first = false {
		if index, at, err := s.Meta.LastChange(); err == nil { // an old mark only costs time
			marks = [3]logMark{marks[1], marks[2], {index, at}}
		}
		ended := s.follow(ctx, workers, marks[0], &running) || first
		if len(workers) > 0 {
			s.spreadHealth(ctx, &health, workers)
			problems.notifyWorkers(ctx, workers)
		}
		if ended {
			if err := forget(ctx, s.Meta); err != nil && ctx.Err() == nil {
				s.Log.WarnContext(ctx, "cannot delete the events of former webhooks", "err", err)
			}
		}
	}
	return nil
}

// spreadHealth gives the health to the workers if it has settled.
func (s *Sender) spreadHealth(ctx context.Context, h *healthWatcher, workers map[string]*worker) {
	if now, settled, err := h.poll(); err != nil {
		s.Log.WarnContext(ctx, "cannot read the conditions for webhooks", "err", err)
	} else if settled {
		for _, w := range workers {
			w.setHealth(now)
		}
	}
}

// follow starts and ends workers as the objects say. It reports whether one has ended.
func (s *Sender) follow(ctx context.Context, workers map[string]*worker, mark logMark, g *sync.WaitGroup) (ended bool) {
	hooks := map[string]resource.Webhook{}
	for _, hook := range s.Objects.Effective().Webhooks.All() {
		hooks[hook.UID] = hook
	}
	for uid, w := range workers {
		if _, there := hooks[uid]; !there {
			w.end()
			delete(workers, uid)
			ended = true
		}
	}
	for uid, hook := range hooks {
		if w := workers[uid]; w != nil {
			w.set(hook)
			continue
		}
		w := &worker{Sender: s, hook: hook, changed: make(chan struct{}, 1)}
		var own context.Context
		own, w.end = context.WithCancel(ctx)
		workers[uid] = w
		g.Go(func() { w.run(own, mark) }) // ends with ctx, or with the object
	}
	return ended
}

// A worker sends the events of one webhook, one after the other.
type worker struct {
	*Sender
	end     context.CancelFunc
	changed chan struct{} // gets a value when a field below mu has changed

	mu        sync.Mutex // guards the next four fields
	hook      resource.Webhook
	health    *health            // nil until it is known; never changed, only replaced
	problems  *observedProblems  // the same
	stopCheck context.CancelFunc // nil before the first check

	// Only run uses these fields. It lends an empty queue to [idleWorkers].
	queue    *queue
	client   client
	attempts int // failed ones for the first event
	recheck  checkRetry
	noticed  string            // the ID of the last event of whose rejection a chat has got a notice
	reported *observedProblems // the last ones whose changes are in the queue
}

// set replaces the settings.
func (w *worker) set(hook resource.Webhook) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if reflect.DeepEqual(w.hook, hook) {
		return
	}
	w.hook = hook
	if w.stopCheck != nil {
		w.stopCheck()
	}
	w.wake()
}

// setHealth replaces the health.
func (w *worker) setHealth(now health) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.health != nil && w.health.Reason == now.Reason {
		return
	}
	w.health = &now
	w.wake()
}

// wake ends the rest of run.
func (w *worker) wake() {
	select {
	case w.changed <- struct{}{}:
	default: // run has not seen the last change yet
	}
}

func (w *worker) settings() resource.Webhook {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hook
}

// run sends events until ctx ends.
func (w *worker) run(ctx context.Context, mark logMark) {
	defer w.client.close()
	for first := true; w.queue == nil; first = false {
		if !first && !wait.For(ctx, retryFirst) {
			return
		}
		if err := w.load(ctx); err != nil && ctx.Err() == nil {
			w.Log.WarnContext(ctx, "cannot read the events of a webhook", "webhook", w.settings().Name, "err", err)
		}
	}
	w.queue.skipTo(mark)

	for ctx.Err() == nil {
		changes, hook := w.Meta.Changed(), w.settings()
		pause, err := w.runOnce(ctx, hook)
		if err != nil && ctx.Err() == nil {
			w.Log.WarnContext(ctx, "cannot save the events of a webhook", "webhook", w.settings().Name, "err", err)
			pause = retryFirst
		}
		w.waitForChanges(ctx, hook, changes, pause)
	}
}

// load reads the queue after this node has applied what the last leader has stored.
func (w *worker) load(ctx context.Context) (err error) {
	if err := w.Cluster.Node.ReadIndex(ctx); err != nil {
		return err
	}
	hook := w.settings()
	w.queue, err = loadQueue(w.Meta, hook.UID, hook.Created)
	if err != nil {
		w.queue = nil
	}
	return err
}

// waitForChanges waits for changes, at least for gatherFor. If pause is not 0, events wait. Then waitForChanges returns
// after pause, or when the settings have changed.
func (w *worker) waitForChanges(
	ctx context.Context, hook resource.Webhook, changes <-chan struct{}, pause time.Duration,
) {
	if pause == 0 {
		if !wait.For(ctx, gatherFor) {
			return
		}
		checkWaits := w.queue.needsCheck(hook) && w.recheck.at.IsZero() // for a Secret, a CA or the end of a hold
		if !checkWaits && w.queue.state.Problem == "" {
			changes = nil
			w.idle.add(w, hook)
			defer w.idle.remove(w)
		}
		select {
		case <-changes:
		case <-w.recheck.due():
		case <-w.changed:
		case <-ctx.Done():
		}
		return
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-w.changed:
		w.attempts = 0
	case <-ctx.Done():
	}
}

// runOnce reads new changes and sends all events. It returns the pause before the next attempt, or 0 if no event waits.
func (w *worker) runOnce(ctx context.Context, hook resource.Webhook) (pause time.Duration, err error) {
	w.queue.forgetOldCheck(hook)
	if hook.SendAgain != w.queue.state.SendAgain {
		if err := w.queue.requeueDeadLetters(ctx, hook.SendAgain); err != nil {
			return 0, err
		}
	}
	if err := w.readEvents(hook, new(changeList)); err != nil {
		return 0, err
	}
	if err := w.reportHealth(ctx, hook); err != nil {
		return 0, err
	}
	if err := w.reportProblems(ctx, hook); err != nil {
		return 0, err
	}
	if hook.Suspend {
		return retryMax, w.queue.save(ctx)
	}
	if pause, err := w.deliver(ctx, hook); pause > 0 || err != nil {
		return pause, err
	}
	return 0, w.checkEndpoint(ctx, hook)
}

// deliver sends events until one is not accepted. Its results are those of round.
func (w *worker) deliver(ctx context.Context, hook resource.Webhook) (pause time.Duration, err error) {
	saved := time.Now()
	for ctx.Err() == nil {
		e, waits := w.queue.first()
		if !waits {
			break
		}
		if !e.existsIn(hook.Format) { // the format has changed while the event waited
			w.queue.drop()
			continue
		}
		if left := w.queue.state.Hold.remaining(hook.URL, w.Cluster.Clock.Now()); left > 0 {
			return w.postpone(ctx, hook, e, min(left, retryMax))
		}
		if failed := w.client.send(ctx, w.Sender, hook, e); failed != nil {
			if ctx.Err() != nil { // this node stops, and the next attempt tells more
				return 0, w.save(ctx, w.queue.state)
			}
			return w.recordFailure(ctx, hook, e, failed)
		}
		w.metrics.sent(hook.Name, nil)
		w.attempts = 0
		w.queue.drop()
		w.queue.markReached(hook)
		if time.Since(saved) > saveEvery {
			if err := w.save(ctx, w.healthy(hook)); err != nil {
				return 0, err
			}
			saved = time.Now()
		}
	}
	return 0, w.save(ctx, w.healthy(hook))
}

// healthy returns the state after an event was accepted, or if none waits. A hold stays a problem as long as it lasts.
func (w *worker) healthy(hook resource.Webhook) deliveryState {
	s := w.queue.state
	if s.Hold.remaining(hook.URL, w.Cluster.Clock.Now()) == 0 {
		return s.withoutFailure()
	}
	return s
}

// save stores the queue and its state. A node that is being stopped does this, too. Otherwise it would send the events
// again after the start. If another node leads already, the queue belongs to that one.
func (w *worker) save(ctx context.Context, s deliveryState) error {
	if now, _ := w.Cluster.Node.Leadership(); now.Leading {
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, saveMax)
	defer cancel()
	if err := w.queue.save(ctx); err != nil {
		return err
	}
	return w.queue.setState(ctx, s)
}

// readEvents adds all new events to the queue.
func (w *worker) readEvents(hook resource.Webhook, last *changeList) error {
	if err := w.queue.readChanges(hook, last); err != nil {
		return err
	}
	return w.queue.addPulls()
}

// recordFailure records a failure and returns the pause before the next attempt. If the event is refused too often, it
// becomes a dead letter.
func (w *worker) recordFailure(
	ctx context.Context, hook resource.Webhook, e event, failure error,
) (time.Duration, error) {
	w.metrics.sent(hook.Name, failure)
	w.attempts++
	s := w.queue.state.withFailure(failure, hook.URL, w.Cluster.Clock.Now().UTC())
	if s.shownProblem() != "" && w.queue.state.shownProblem() == "" {
		w.Log.WarnContext(ctx, "webhook does not accept events", "webhook", hook.Name, "err", s.Problem)
	}
	if err := w.queue.setState(ctx, s); err != nil {
		return 0, err
	}
	if refused(failure) && w.attempts >= refusedMax && w.acceptsOthers(ctx, hook, e) {
		return w.giveUp(ctx, hook, e)
	}
	return w.postpone(ctx, hook, e, min(retryFirst<<min(w.attempts-1, 10), retryMax))
}

// postpone lets the first event wait, and returns pause. If the event is too old, it becomes a dead letter.
func (w *worker) postpone(
	ctx context.Context, hook resource.Webhook, e event, pause time.Duration,
) (time.Duration, error) {
	if end := w.Cluster.Clock.Before(hook.RetryFor); w.queue.state.FailingSince.Before(end) && e.Time.Before(end) {
		return w.giveUp(ctx, hook, e)
	}
	return pause, w.queue.save(ctx)
}

// giveUp takes the first event out of the queue, and returns the pause before the next event.
func (w *worker) giveUp(ctx context.Context, hook resource.Webhook, e event) (time.Duration, error) {
	w.attempts = 0
	if e.Kind == resource.PullEvent { // would push more important events out of the dead letters
		w.metrics.dropped.WithLabelValues(hook.Name).Inc()
		w.queue.drop()
		return time.Millisecond, w.queue.saveIfDue(ctx)
	}
	cause := w.queue.state.Problem
	w.Log.WarnContext(ctx, "event given up", "webhook", hook.Name, "event", e.ID, "err", cause)
	w.queue.deadLetterOldest(cause)
	if hook.Format == resource.Slack || e.Kind == resource.ProblemEvent { // people take silence for good news
		w.queue.state.GivenUp = checkResult{Settings: settingsDigest(hook), Problem: cause}
	}
	return time.Millisecond, w.queue.saveIfDue(ctx)
}
