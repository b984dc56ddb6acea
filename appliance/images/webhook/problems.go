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

// A change is the beginning or the end of a problem.
type change struct {
	problem.Problem
	Resolved bool `json:"resolved,omitempty"`
}

// A sighting has the serious problems of the last looks, each as it was when it first appeared.
type sighting struct {
	always []problem.Problem // in each look
	ever   []problem.Problem // in any look
}

// changes returns what a webhook must learn if it knows the reported problems. A problem ends only when it is known to
// be gone.
func (s sighting) changes(reported []problem.Problem) (all []change) {
	for _, p := range reported {
		remains := func(now problem.Problem) bool {
			return now.Same(p) || now.Hides(p.Reason.Row().Topic) || now.Reason == problem.NodesAway && p.Node != ""
		}
		if !slices.ContainsFunc(s.ever, remains) {
			all = append(all, change{p, true})
		}
	}
	room := reportedMax - len(reported) + len(all)
	for _, p := range s.always {
		if room > 0 && !slices.ContainsFunc(reported, p.Same) {
			p.Text = strings.ToValidUTF8(p.Text[:min(len(p.Text), problemTextMax)], "")
			all = append(all, change{p, false})
			room--
		}
	}
	return all
}

// after returns the reported problems after some changes.
func after(reported []problem.Problem, changes []change) []problem.Problem {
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

// lasting finds the problems that last, and those that stay away. It is owned by one goroutine.
type lasting struct {
	list    func(context.Context) []problem.Problem
	settles time.Duration

	looked time.Time
	looks  [][]problem.Problem // the oldest first
	last   sighting
}

// look returns the sighting. It returns false unless it is time for a look, and the looks cover the settling time.
func (l *lasting) look(ctx context.Context) (s sighting, ok bool) {
	if time.Since(l.looked) < l.settles/healthLooks {
		return s, false
	}
	l.looked = time.Now()
	l.looks = append(l.looks[max(0, len(l.looks)-healthLooks):], problem.Serious(l.list(ctx)))
	for _, p := range slices.Concat(l.looks...) {
		if slices.ContainsFunc(s.ever, p.Same) {
			continue
		}
		if i := slices.IndexFunc(l.last.ever, p.Same); i >= 0 {
			p = l.last.ever[i] // a changed text would wake the workers, and so end their backoff
		}
		s.ever = append(s.ever, p)
		if !slices.ContainsFunc(l.looks, func(look []problem.Problem) bool { return !slices.ContainsFunc(look, p.Same) }) {
			s.always = append(s.always, p)
		}
	}
	l.last = s
	return s, len(l.looks) > healthLooks && ctx.Err() == nil
}

// spread gives the sighting to the workers that want it. Without such a worker, it does not ask for the problems.
func (l *lasting) spread(ctx context.Context, workers map[string]*worker) {
	wanting := slices.DeleteFunc(slices.Collect(maps.Values(workers)), func(w *worker) bool {
		return !w.settings().WantsProblems()
	})
	if len(wanting) == 0 {
		l.looks, l.last = nil, sighting{}
		return
	}
	if s, ok := l.look(ctx); ok {
		for _, w := range wanting {
			w.setProblems(&s)
		}
	}
}

func (w *worker) setProblems(s *sighting) {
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
