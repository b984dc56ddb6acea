package operator

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/kube"
)

// managing returns the managers of a StatefulSet: the registry, and another program with some fields of the spec.
func managing(t *testing.T, manager, operation, fields string) []fieldManager {
	t.Helper()
	own := fieldManager{Manager: kube.Manager, Operation: "Apply", FieldsV1: map[string]any{"f:spec": map[string]any{}}}
	return append(setOf(t, 1, file(t, manager, operation, `{"f:spec": {`+fields+`}}`)).Metadata.ManagedFields, own)
}

// notesAfter returns the annotations that a round applies.
func notesAfter(t *testing.T, w desiredState) map[string]string {
	t.Helper()
	var notes map[string]string
	if err := json.Unmarshal([]byte(field(t, w.apply, "StatefulSet", "metadata/annotations")), &notes); err != nil {
		t.Fatal(err)
	}
	return notes
}

// In each case, three pods run.
func TestTwoFilesDoNotFightOverReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		manager, operation, chart, lastApplied, agreed string
		config                                         int32
		patched, shared                                bool
		want                                           string
	}{
		"fewer than the chart":     {"helm", "Update", "3", "", "3", 1, false, false, "3, not 1"},
		"more than the chart":      {"helm", "Apply", "3", "", "3", 5, false, false, "5"},
		"scaled by the Config":     {"helm", "Apply", "1", "", "3", 3, false, false, "3"},
		"back towards the chart":   {"helm", "Apply", "1", "", "3", 2, false, false, "2"},
		"a chart without a number": {"helm", "Apply", "none", "", "3", 1, false, false, "1"},
		"kubectl patch":            {"helm", "Apply", "3", "", "3", 1, true, false, "1"},
		"the component three":      {"kubectl", "Apply", "", "", "3", 1, false, false, "3, not 1"},
		"more than Flux holds":     {"kustomize-controller", "Apply", "", "", "3", 5, false, false, "3, not 5"},
		"more than Argo CD holds":  {"argocd-controller", "Update", "", `"replicas": 3`, "3", 5, false, false, "5"},
		"Argo CD without a number": {"argocd-controller", "Update", "", "", "3", 5, false, false, "5"},
		"a HelmRelease":            {"helm-controller", "Apply", "3", "", "3", 5, false, false, "5"},
		"drift is corrected":       {"helm-controller", "Apply", "3", "", "5", 5, false, false, "3, not 5"},
		"drift was corrected":      {"helm-controller", "Apply", "3", "", "3, not 5", 5, false, false, "3, not 5"},
		"a new number counts":      {"helm", "Apply", "3", "", "3, not 1", 5, false, false, "5"},
		"scaled by hand":           {"kubectl", "Update", "", "", "2, not 1", 1, false, false, "3, not 1"},
		"OpenShift's operator":     {"kubectl", "Apply", "", "", "3", 1, false, true, "1"},
	} {
		s := inPods(t, `{}`)
		s.spec.Replicas, s.replicasFromFile, s.shared = c.config, !c.patched, c.shared
		s.set.Metadata.ManagedFields = managing(t, c.manager, c.operation, `"f:replicas": {}`)
		s.set.Metadata.Annotations = map[string]string{
			agreedNote: c.agreed, kube.ReplicasNote: c.chart,
			corev1.LastAppliedConfigAnnotation: `{"spec": {` + c.lastApplied + `}}`,
		}

		w := s.desired()
		got, reported := notesAfter(t, w)[agreedNote], len(w.came.Ignored) > 0
		if got != c.want || w.follow["spec"] != nil || reported != strings.Contains(c.want, ignoredMark) {
			t.Errorf("%s: got %q, want %q; the Config gets %v, the status %q", name, got, c.want, w.follow, w.came.Ignored)
		}
	}
}

func TestOnlyAnAppliedNumberComesFromAFile(t *testing.T) {
	for manager, want := range map[string]bool{
		"gitops Apply": true, "helm Update": true, "kubectl-patch Update": false, "skerry Update": false,
	} {
		name, operation, _ := strings.Cut(manager, " ")
		m := metadata{
			ManagedFields: managing(t, name, operation, `"f:replicas": {}`),
			Annotations:   map[string]string{corev1.LastAppliedConfigAnnotation: `{"spec": {"replicas": 1}}`},
		}
		if m.replicasFromFile(2) != want || !m.replicasFromFile(1) {
			t.Errorf("%s: want %t for a number that differs from the last client-side apply", manager, want)
		}
	}
}

// The model: whatever is committed and whenever a round runs, the operator changes neither number.
func TestSyncedNumbersAreNeverChanged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := inPods(t, `{}`)
	s.replicasFromFile = true
	s.set.Metadata.ManagedFields = managing(t, "kustomize-controller", "Apply", `"f:replicas": {}`)
	for step := range 500 {
		switch random.IntN(3) {
		case 0:
			s.spec.Replicas = random.Int32N(5)
		case 1:
			*s.set.Spec.Replicas = 1 + random.Int32N(4)
		default:
			w := s.desired()
			if got := field(t, w.apply, "StatefulSet", "spec/replicas"); got != "" || w.follow["spec"] != nil {
				t.Fatalf("step %d: the StatefulSet gets %q, and the Config %v", step, got, w.follow)
			}
			s.set.Metadata.Annotations = notesAfter(t, w)
		}
	}
}

// The Config has 5. A sync restores the manifest's 3, and then the Config is applied again.
func TestOnlySelfHealingTakesTheConfigsNodes(t *testing.T) {
	for name, c := range map[string]struct {
		after   time.Duration
		syncs   int
		upgrade bool
		want    string
	}{
		"self-healing":        {time.Minute, 2, false, "3, not 5"},
		"one manual sync":     {time.Minute, 1, false, "5"},
		"a later sync":        {time.Hour, 2, false, "5"},
		"an upgrade from 1.6": {time.Minute, 2, true, "5"},
	} {
		s := inPods(t, `{}`)
		s.spec.Replicas, s.replicasFromFile = 5, true
		m := &s.set.Metadata
		m.ManagedFields = managing(t, "gitops", "Apply", `"f:replicas": {}`)
		m.ManagedFields[0].Time = time.Time{}.Add(c.after)
		m.Annotations = map[string]string{agreedNote: "3"}
		for _, running := range append(slices.Repeat([]int32{3, 5, 3}, c.syncs), 3) {
			*s.set.Spec.Replicas = running
			m.Annotations = notesAfter(t, s.desired())
			if s.set.replicasAsApplied() && !s.ignoresReplicas() { // a round in which the Config has followed
				followed := s
				followed.spec.Replicas = running
				m.Annotations = notesAfter(t, followed.desired())
			}
			if c.upgrade {
				delete(m.Annotations, raisedNote)
			}
		}
		if got := m.Annotations[agreedNote]; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheConfigsPodFieldsOverruleASyncedManifest(t *testing.T) {
	const (
		pod    = `{"containers": [{"name": "registry", "resources": {"requests": {"cpu": "100m"}}}]}`
		fields = `"f:template": {"f:spec": {"f:tolerations": {}, "f:topologySpreadConstraints": {},
			"f:containers": {"k:{\"name\":\"registry\"}": {"f:resources": {"f:requests": {"f:cpu": {}}}}}}}`
	)
	s := inPods(t, `{"resources": {"requests": {"cpu": "2"}}, "tolerations": [{"key": "infra"}]}`)
	s.set.Metadata.ManagedFields = managing(t, "argocd-controller", "Apply", fields)
	if err := json.Unmarshal([]byte(pod), &s.set.Spec.Template.Spec); err != nil {
		t.Fatal(err)
	}

	w := s.desired()
	if got := field(t, w.apply, "StatefulSet", "spec/template/spec/tolerations"); got == "" || len(w.exactly) != 1 {
		t.Errorf("applies the tolerations %q, and replaces %v", got, w.exactly)
	}
}
