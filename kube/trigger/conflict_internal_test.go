package trigger

import (
	"testing"
	"time"
)

// Two registries, or one and a tool that applies what is in Git, would replace pods for ever.
func TestWhoeverIsContradictedWaitsEverLonger(t *testing.T) {
	r, k := conflictTracker{given: map[workloadKey]appliedImages{}}, workloadKey{workloadKind: kinds()[0]}
	mine, next := []container{{name: "app", image: "a"}}, []container{{name: "app", image: "b"}}
	now := time.Unix(1e9, 0)
	var sets int
	for end := now.Add(50 * time.Minute); now.Before(end); sets++ { // each time it is changed back at once
		told := r.recordImages(k, mine, now)
		if told != (sets > 1) {
			t.Errorf("set %d times: told %v", sets+1, told)
		}
		wait := r.wait(k, mine, now)
		if (wait == 0) != (sets == 0) {
			t.Errorf("set %d times: then it waits %v", sets+1, wait)
		}
		now = now.Add(wait)
	}
	if sets < 10 || sets > 13 {
		t.Errorf("set %d times in 50 minutes", sets)
	}
	if wait := r.wait(k, next, now); wait != 0 {
		t.Errorf("a push waits %v", wait)
	}
	if wait := r.wait(k, mine, now.Add(conflictMost+conflictSoon)); wait != 0 {
		t.Errorf("a later edit is undone after %v", wait)
	}
	for range 5 { // whoever applies a manifest with another image now and then is helped at once
		now = now.Add(conflictMost + conflictSoon)
		if wait := r.wait(k, mine, now); wait != 0 || r.recordImages(k, mine, now) {
			t.Errorf("a manifest applied again waits %v", wait)
		}
	}
	r.forget(k)
	if len(r.given) != 0 {
		t.Errorf("left of a workload that is gone: %v", r.given)
	}
}
