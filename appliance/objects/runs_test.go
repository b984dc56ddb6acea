package objects_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
)

func TestOnlyTheFirstRuleStartsTheSchedule(t *testing.T) {
	const rule = `{"rules": [{"repositories": ["*"], "tags": ["*"], "keep": {"mostRecentlyPushedCount": 1}}]}`
	now := time.Now()
	n := newNode(t, func(c *objects.Config) { c.Now = func() time.Time { return now } })
	apply := func(job objects.Job, name, spec string, starts bool) {
		t.Helper()
		now = now.Add(time.Hour)
		n.apply(string(job), name, spec)
		last, err := n.LastRun(job)
		n.must(err)
		if started := last.CatchesUp() && last.At.Equal(now); started != starts {
			t.Errorf("the schedule has started: %t, want %t", started, starts)
		}
	}
	n.store(resource.RetentionKind, "of-an-earlier-version", rule)
	apply(objects.RetentionJob, "a", rule, false)
	n.delete(resource.RetentionKind, "of-an-earlier-version")
	for range 2 {
		n.delete(resource.RetentionKind, "a")
		apply(objects.RetentionJob, "a", rule, true)
		apply(objects.PrunerJob, resource.SingleName, `{"keepTagRevisions": 1}`, true)
		apply(objects.PrunerJob, resource.SingleName, `{"suspend": true}`, false)
		apply(objects.PrunerJob, resource.SingleName, `{"suspend": false}`, false)
		n.delete(resource.PrunerKind, resource.SingleName)
	}
}
