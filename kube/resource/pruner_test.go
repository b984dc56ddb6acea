package resource_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
)

const head = "apiVersion: imageregistry.operator.openshift.io/v1\nkind: ImagePruner\nmetadata: {name: cluster}\n"

func TestTheDefaultPrunerHasOpenShiftsNumbersAndIsSuspended(t *testing.T) {
	doc, err := resource.DefaultPruner()
	if err != nil {
		t.Fatal(err)
	}
	p := readPruner(t, string(doc))
	midnight := time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)
	if !p.Next(midnight.Add(-time.Hour)).Equal(midnight) || !p.Suspend ||
		p.KeepTagRevisions != 3 || p.KeepYoungerThan != time.Hour {
		t.Errorf("default: %+v", p)
	}
}

// earlierDefault is what earlier versions have stored by themselves.
const earlierDefault = "spec: {suspend: false, keepTagRevisions: 3, successfulJobsHistoryLimit: 3, " +
	"failedJobsHistoryLimit: 3, ignoreInvalidImageReferences: true, logLevel: Normal}"

func TestADefaultPrunerIsInForceInAClusterAlone(t *testing.T) {
	byRegistry, err := resource.DefaultPruner()
	if err != nil {
		t.Fatal(err)
	}
	d, err := resource.Decode(byRegistry)
	if err != nil {
		t.Fatal(err)
	}
	d.Default = true
	marked, _, err := d.Revise(nil, resource.Stamp{})
	if err != nil {
		t.Fatal(err)
	}
	first := store(t, head+earlierDefault)
	labelled := strings.Replace(head, "cluster}", "cluster, labels: {a: b}}", 1)
	applied := strings.Replace(string(first), `"generation":1`, `"generation":2`, 1)
	for _, c := range []struct {
		name  string
		doc   []byte
		unset bool
	}{
		{"default", marked, true},
		{"default of earlier versions", first, true},
		{"applied with the same values", []byte(applied), false},
		{"applied", store(t, head+"spec: {keepTagRevisions: 5}"), false},
		{"applied with a label", store(t, labelled+earlierDefault), false},
	} {
		doc, unset, err := resource.UnsetPruner(c.doc)
		if err != nil {
			t.Fatal(err)
		}
		if p, err := resource.ReadPruner(doc); err != nil || unset != c.unset || p.Suspend != c.unset {
			t.Errorf("%s: unset %v, suspended %v, %v; want %v", c.name, unset, p.Suspend, err, c.unset)
		}
	}
}

func TestPrunerFields(t *testing.T) {
	for _, c := range []struct {
		name, spec string
		check      func(p resource.Pruner) bool
	}{
		{"empty", "spec: {}", func(p resource.Pruner) bool { return p.KeepTagRevisions == 3 }},
		{"zero revisions", "spec: {keepTagRevisions: 0}", func(p resource.Pruner) bool { return p.KeepTagRevisions == 0 }},
		{"schedule", "spec: {schedule: '*/5 * * * *', suspend: true}", func(p resource.Pruner) bool {
			noon := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
			return p.Next(noon).Equal(noon.Add(5*time.Minute)) && p.Suspend
		}},
		{
			"duration wins over the old field", "spec: {keepYoungerThan: 1000, keepYoungerThanDuration: 2h}",
			func(p resource.Pruner) bool { return p.KeepYoungerThan == 2*time.Hour },
		},
		{
			"the old field alone", "spec: {keepYoungerThan: 3600000000000}",
			func(p resource.Pruner) bool { return p.KeepYoungerThan == time.Hour },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if p := readPruner(t, head+c.spec); !c.check(p) {
				t.Errorf("%+v", p)
			}
		})
	}
}

func TestAWrongPrunerIsRefusedWithTheFieldsName(t *testing.T) {
	for _, c := range []struct{ doc, want string }{
		{head + "spec: {keepTagRevision: 3}", "keepTagRevision"},
		{head + "spec: {keepTagRevisions: -1}", "spec.keepTagRevisions"},
		{head + "spec: {keepYoungerThanDuration: -1h}", "spec.keepYoungerThanDuration"},
		{head + "spec: {logLevel: Loud}", "spec.logLevel"},
		{head + "spec: {schedule: every now and then}", "spec.schedule"},
		{strings.Replace(head, "name: cluster", "name: mine", 1), "metadata.name"},
		{strings.Replace(head, "ImagePruner", "Pruner", 1), "kind Pruner of imageregistry"},
	} {
		if _, err := resource.Decode([]byte(c.doc)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s\ngot %v, want it to name %s", c.doc, err, c.want)
		}
	}
}

// OpenShift takes a pruner that is not available for a registry that is not.
func TestAPrunerThatWaitsIsAvailable(t *testing.T) {
	now := time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)
	doc, err := resource.PrunerWithStatus(store(t, head+"spec: {}"), resource.PrunerFacts{
		Last: resource.PrunerRun{Waits: "the API is away"}, Next: now, Since: always(now),
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"type":"Available","status":"True"`, `"type":"Degraded","status":"False"`,
		`"type":"Scheduled","status":"False"`, "Nothing is pruned: the API is away",
	} {
		if !strings.Contains(string(doc), want) {
			t.Errorf("status lacks %s:\n%s", want, doc)
		}
	}
}

func TestASuspendedPrunerIsNotDegraded(t *testing.T) {
	facts := resource.PrunerFacts{Last: resource.PrunerRun{Err: errors.New("no disk")}, Since: always(time.Now())}
	doc, err := resource.PrunerWithStatus(store(t, head+"spec: {suspend: true}"), facts)
	if err != nil || strings.Contains(string(doc), "JobFailed") {
		t.Errorf("got %s (%v)", doc, err)
	}
}

func TestStatusTellsScheduleAndFailure(t *testing.T) {
	kept := store(t, head+"spec: {nodeSelector: {a: b}, tolerations: [{key: k}], failedJobsHistoryLimit: 3}")
	next := time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)
	last := resource.PrunerRun{At: next, Err: errors.New("disk on fire")}
	doc, err := resource.PrunerWithStatus(kept, resource.PrunerFacts{Last: last, Next: next, Since: always(next)})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"type":"Scheduled","status":"True"`, "2026-11-21T00:00:00Z",
		"spec.nodeSelector: the pruner is part", "spec.tolerations: ",
		`"type":"Failed","status":"True"`, `"reason":"JobFailed"`, "disk on fire",
	} {
		if !strings.Contains(string(doc), want) {
			t.Errorf("status lacks %s:\n%s", want, doc)
		}
	}
	if strings.Contains(string(doc), "spec.failedJobsHistoryLimit") {
		t.Errorf("OpenShift's default is named as not applicable:\n%s", doc)
	}
}

// store returns what is stored of an object that is new.
func store(t *testing.T, doc string) []byte {
	t.Helper()
	d, err := resource.Decode([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}
	stored, _, err := d.Revise(nil, resource.Stamp{UID: "uid", Now: time.Unix(1_800_000_000, 0)})
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

// always is the memory of conditions that have been so since a time.
func always(at time.Time) resource.Since {
	return func(string, string) time.Time { return at }
}

func readPruner(t *testing.T, doc string) resource.Pruner {
	t.Helper()
	p, err := resource.ReadPruner(store(t, doc))
	if err != nil {
		t.Fatal(err)
	}
	return p
}
