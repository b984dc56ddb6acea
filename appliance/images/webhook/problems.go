package webhook

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// These keep the state of a webhook and its events below the size limit of a record.
const reportedMax, problemTextMax = 200, 600

// A problemChange is the beginning or the end of a problem.
type problemChange struct {
	problem.Problem
	Resolved bool `json:"resolved,omitempty"`
}

// observedProblems has the serious problems of the last polls, each as it was when it first appeared.
type observedProblems struct {
	always []problem.Problem // in each look, except for failed checks
	ever   []problem.Problem // in any look
}

// changes returns what a webhook must learn if it knows the reported problems. A problem ends only when it is known to
// be gone.
func (o observedProblems) changes(reported []problem.Problem) (all []problemChange) {
	for _, p := range reported {
		remains := func(now problem.Problem) bool {
			return now.Same(p) || now.Hides(p.Reason.Row().Topic) || now.Reason == problem.NodesAway && p.Node != ""
		}
		if !slices.ContainsFunc(o.ever, remains) {
			all = append(all, problemChange{p, true})
		}
	}
	room := reportedMax - len(reported) + len(all)
	for _, p := range o.always {
		if room > 0 && !slices.ContainsFunc(reported, p.Same) {
			p.Text = strings.ToValidUTF8(p.Text[:min(len(p.Text), problemTextMax)], "")
			all = append(all, problemChange{p, false})
			room--
		}
	}
	return all
}

// after returns the reported problems after some changes.
func after(reported []problem.Problem, changes []problemChange) []problem.Problem {
	reported = slices.Clone(reported)
	for _, c := range changes {
		if c.Resolved {
			reported = slices.DeleteFunc(reported, c.Same)
		} else {
			reported = append(reported, c.Problem)
		}
	}
	return reported
}

// problemWatcher finds the problems that last, and those that stay away. It is owned by one goroutine.
type problemWatcher struct {
	list    func(context.Context) []problem.Problem
	settles time.Duration

	polled time.Time
	polls  [][]problem.Problem // the oldest first
	last   observedProblems
}

// poll returns the observed problems. It returns false unless it is time for a poll, and the polls cover the settling
// time.
func (pw *problemWatcher) poll(ctx context.Context) (s observedProblems, ok bool) {
	if time.Since(pw.polled) < pw.settles/healthLooks {
		return s, false
	}
	pw.polled = time.Now()
	pw.polls = append(pw.polls[max(0, len(pw.polls)-healthLooks):], problem.Serious(pw.list(ctx)))
	for _, p := range slices.Concat(pw.polls...) {
		if slices.ContainsFunc(s.ever, p.Same) {
			continue
		}
		if i := slices.IndexFunc(pw.last.ever, p.Same); i >= 0 && isFailedCheck(pw.last.ever[i]) == isFailedCheck(p) {
			p = pw.last.ever[i] // a changed text would wake the workers, and so end their backoff
		}
		s.ever = append(s.ever, p)
		lacks := func(look []problem.Problem) bool { return !slices.ContainsFunc(look, p.Same) }
		if !slices.ContainsFunc(pw.polls, lacks) && !isFailedCheck(p) {
			s.always = append(s.always, p)
		}
	}
	pw.last = s
	return s, len(pw.polls) > healthLooks && ctx.Err() == nil
}

// notifyWorkers gives the observed problems to the workers that want them. Without such a worker, it does not ask for
// the problems.
func (pw *problemWatcher) notifyWorkers(ctx context.Context, workers map[string]*worker) {
	wanting := slices.DeleteFunc(slices.Collect(maps.Values(workers)), func(w *worker) bool {
		return !w.settings().WantsProblems()
	})
	if len(wanting) == 0 {
		pw.polls, pw.last = nil, observedProblems{}
		return
	}
	if s, ok := pw.poll(ctx); ok {
		for _, w := range wanting {
			w.setProblems(&s)
		}
	}
}

func (w *worker) setProblems(s *observedProblems) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !reflect.DeepEqual(w.problems, s) {
		w.problems = s
		w.wake()
	}
}

// reportProblems adds an event to the queue for each problem that has begun or ended.
func (w *worker) reportProblems(ctx context.Context, hook resource.Webhook) error {
	w.mu.Lock()
	seen := w.problems
	w.mu.Unlock()
	if seen == nil || !hook.WantsProblems() {
		return nil
	}
	changes := seen.changes(w.queue.state.Reported)
	if len(changes) == 0 {
		return nil
	}
	for _, c := range changes {
		w.queue.add(event{
			ID: rand.Text(), Kind: resource.ProblemEvent, Time: w.Cluster.Clock.Now().UTC(), Change: &c,
			Health: &health{Reason: string(c.Reason)}, // so that no leader of version 1.2 takes it for an image
		})
	}
	if err := w.queue.save(ctx); err != nil {
		return err
	}
	s := w.queue.state
	s.Reported = after(s.Reported, changes)
	return w.queue.setState(ctx, s)
}

// problemsLevel is the level of the first version that sends [resource.ProblemEvent].
const problemsLevel = 13

// checkNodes returns an error if the webhook wants problems, and a node would not send them as the leader.
func checkNodes(nodes []meta.Node, hook resource.Webhook) error {
	for _, n := range nodes {
		if hook.WantsProblems() && !n.Gone() && n.Level < problemsLevel {
			return fmt.Errorf("node %s cannot send the event %s; upgrade it", n.Name, resource.ProblemEvent)
		}
	}
	return nil
}
