package webhook

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
)

// gatherPolls is how many polls further names wait while still more appear, so that all share one message.
const gatherPolls = 24

// An observedProblem stands for all problems of the last polls with one reason and object.
type observedProblem struct {
	problem.Problem // keeps its text until it grows, because each change wakes the workers and ends their backoff

	lasts   bool    // it is in each poll, and is no failed check
	seen    nameSet // the names in any poll
	settled nameSet // the names that are to be reported
}

// observedProblems has the result of the last polls.
type observedProblems struct {
	found     []observedProblem // the serious ones
	unchecked []problem.Problem // see [Config.Problems]
	witnessed []problem.Reason  // of all earlier polls of this leader
}

// find returns the observed problem with the reason and the object of p.
func (o observedProblems) find(p problem.Problem) (observedProblem, bool) {
	for _, now := range o.found {
		if now.Same(p) {
			return now, true
		}
	}
	return observedProblem{}, false
}

// problemWatcher finds the problems that last, and those that stay away. It is owned by one goroutine.
type problemWatcher struct {
	list    func(context.Context) (found, unchecked []problem.Problem)
	settles time.Duration

	polled    time.Time
	polls     [][]problem.Problem // the oldest first
	unchecked [][]problem.Problem // of the same polls
	gathered  int                 // the polls in a row in which names have waited
	last      observedProblems
}

// poll returns the observed problems. It returns false unless it is time for a poll, and the polls cover the settling
// time.
func (pw *problemWatcher) poll(ctx context.Context) (s observedProblems, ok bool) {
	if time.Since(pw.polled) < pw.settles/healthLooks {
		return s, false
	}
	pw.polled = time.Now()
	found, unchecked := pw.list(ctx)
	oldest := max(0, len(pw.polls)-healthLooks)
	pw.polls = append(pw.polls[oldest:], problem.Serious(found))
	pw.unchecked = append(pw.unchecked[oldest:], unchecked)

	s = observedProblems{unchecked: slices.Concat(pw.unchecked...), witnessed: slices.Clone(pw.last.witnessed)}
	gathered := 0
	for _, p := range slices.Concat(pw.polls...) {
		if _, known := s.find(p); known {
			continue
		}
		now, waits := pw.observe(p)
		s.found = append(s.found, now)
		if waits {
			gathered = pw.gathered + 1
		}
		if !slices.Contains(s.witnessed, p.Reason) {
			s.witnessed = append(s.witnessed, p.Reason)
		}
	}

	pw.last, pw.gathered = s, gathered
	return s, len(pw.polls) > healthLooks && ctx.Err() == nil
}

// observe combines the polls for a problem. waits reports whether it holds names back.
func (pw *problemWatcher) observe(p problem.Problem) (now observedProblem, waits bool) {
	now = observedProblem{Problem: p, lasts: !isFailedCheck(p), settled: namesIn(pw.polls[0], p)}
	for _, poll := range pw.polls {
		names := namesIn(poll, p)
		now.lasts = now.lasts && slices.ContainsFunc(poll, p.Same)
		now.seen, now.settled = now.seen.with(names), now.settled.within(names)
	}

	last, known := pw.last.find(p)
	if !known || isFailedCheck(last.Problem) != isFailedCheck(p) || last.Level != p.Level {
		return now, false
	}
	now.Problem = last.Problem

	newest := pw.polls[len(pw.polls)-1]
	added := now.settled.without(last.settled)
	grows := len(namesIn(newest, p).without(now.settled)) > 0
	if len(added) > 0 && grows && last.lasts && pw.gathered < gatherPolls {
		now.settled = now.settled.without(added)
		return now, true
	}

	hasAdded := func(q problem.Problem) bool { return q.Same(p) && added.hasAny(q.Affected) }
	if i := slices.IndexFunc(newest, hasAdded); i >= 0 {
		now.Title, now.Text, now.Node = newest[i].Title, newest[i].Text, newest[i].Node
	}
	return now, false
}

// notifyWorkers gives the observed problems to the workers that want them. Without such a worker, it does not ask for
// the problems.
func (pw *problemWatcher) notifyWorkers(ctx context.Context, workers map[string]*worker) {
	wanting := slices.DeleteFunc(slices.Collect(maps.Values(workers)), func(w *worker) bool {
		return !w.settings().WantsProblems()
	})
	if len(wanting) == 0 {
		*pw = problemWatcher{list: pw.list, settles: pw.settles}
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
