package operator

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

// Failures come and go, and leaders change. The model counts the minutes for which the leader has known a failure.
func TestTheSharedConditionFollowsAModel(t *testing.T) {
	failures := []resource.Condition{
		{Type: "Degraded", Status: "True"},
		{Type: "Available", Status: "False"},
		{Type: "ImageConfigControllerDegraded", Status: "True"},
	}
	foreign := map[string]any{"type": "Degraded", "status": "False", "reason": "Unmanaged"}
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		config := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{
			"storageManaged": true, "conditions": []any{map[string]any{"type": "skerry.dev/FieldsNotApplicable"}, foreign},
		}}}
		failure := failures[seed%3]
		failure.Reason, failure.Message = "Broken", "it is broken"
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		failing, minutes, degraded, changed := false, 0, false, now
		for step := range 100 {
			switch random.IntN(12) {
			case 0:
				failing, minutes = !failing, 0
			case 1: // a new leader
				minutes = 0
			}
			h := health{hazards: []string{"a hazard"}, conditions: []resource.Condition{
				{Type: "Progressing", Status: "True", Reason: "Error", Message: "not applied"},
			}}
			if failing {
				failure.Since = now.Add(-time.Duration(minutes) * time.Minute)
				h.conditions = append(h.conditions, failure)
			}
			if degraded && !failing {
				degraded, changed = false, now
			} else if !degraded && failing && minutes == 5 {
				degraded, changed = true, now
			}

			config.Object["status"] = h.statusOf(config, now)
			own := ownConditionOf(config)
			has := func(text string) bool { return strings.Contains(own["message"].(string), text) }
			rest := map[string]any{"storageManaged": true, "conditions": []any{foreign, own}}
			for what, right := range map[string]bool{
				"status":   (own["status"] == "True") == degraded,
				"reason":   (own["reason"] == "Broken") == degraded,
				"time":     own["lastTransitionTime"] == changed.Format(time.RFC3339),
				"failure":  has("it is broken") == failing,
				"remedy":   has("--subresource status") == degraded,
				"warnings": has("a hazard") && has("not applied"),
				"rest":     reflect.DeepEqual(config.Object["status"], rest),
			} {
				if !right {
					t.Fatalf("seed %d, step %d: wrong %s: %v", seed, step, what, config.Object)
				}
			}
			now = now.Add(time.Minute)
			minutes++
		}
	}
}

func TestTheCopyOfASharedConfigIsAlwaysManaged(t *testing.T) {
	s := newConfigServer(t)
	o := s.node(1, "")
	o.shared = true
	for _, state := range []resource.State{resource.Unmanaged, resource.Removed} {
		config := &unstructured.Unstructured{Object: map[string]any{
			"kind": resource.ConfigKind, "spec": map[string]any{"managementState": string(state)},
		}}
		own, err := o.ownCopy(t.Context(), config)
		s.must(err)
		if stateAt(own, "spec") != resource.Managed || stateAt(config, "spec") != state {
			t.Errorf("%s: the copy is %v, and the original is %v", state, own, config)
		}
	}
}

func TestOpenShiftsOperatorIsNotMistakenForAnotherNode(t *testing.T) {
	s := newConfigServer(t)
	last := &leaderlessReporter{Operator: s.node(1, "NoQuorum")}
	last.shared = true
	for round := range 30 {
		s.mu.Lock()
		s.config.Object["status"].(map[string]any)["generations"] = []any{int64(round)}
		config := s.config.DeepCopy()
		s.mu.Unlock()
		s.must(last.step(t.Context(), config))
	}
	s.want(3, "NoQuorum", 1)
	if len(s.events) != 1 || !strings.Contains(s.events[0], ownCondition) {
		t.Errorf("want one event that names the condition: %q", s.events)
	}
	// This API server has no admission policies.
	if message := ownConditionOf(&s.config)["message"].(string); !strings.Contains(message, "cannot check") {
		t.Errorf("a failed check is not reported: %s", message)
	}
}
