package operator

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
)

// withoutSyncedFields returns the state without the pod settings that a GitOps controller would undo, and their paths
// in the Config. Otherwise each sync would replace all pods twice (ADR 235). Settings that only add to the manifest
// are kept.
func (s observedState) withoutSyncedFields() (_ observedState, ignored []string) {
	pod := s.set.Spec.Template.Spec
	if s.spec.Resources != nil && s.resourcesConflict() {
		s.spec.Resources = nil
		ignored = append(ignored, "spec.resources")
	}
	if s.spec.TopologySpreadConstraints != nil && s.spreadConflicts() {
		s.spec.TopologySpreadConstraints = nil
		ignored = append(ignored, "spec.topologySpreadConstraints")
	}
	if s.spec.NodeSelector != nil && s.conflicts(pod.NodeSelector, s.nodeSelector(), "f:nodeSelector") {
		s.spec.NodeSelector = nil
		ignored = append(ignored, "spec.nodeSelector")
	}
	if len(s.spec.Tolerations) > 0 && s.conflicts(pod.Tolerations, s.spec.Tolerations, "f:tolerations") {
		s.spec.Tolerations = nil
		ignored = append(ignored, "spec.tolerations")
	}
	if s.affinityConflicts() {
		s.spec.Affinity = nil
		ignored = append(ignored, "spec.affinity")
	}
	for _, v := range s.environment() {
		if s.variableConflicts(v) { // workload leaves it out
			ignored = append(ignored, "spec.proxy ("+v.Name+")")
		}
	}
	return s, ignored
}

// synced reports whether a field of the pods' spec must be left to a GitOps controller.
func (s observedState) synced(path ...string) bool {
	return !s.shared && s.set.Metadata.managedBy(fieldManager.syncs, inPod(path)...)
}

// conflicts reports whether the wanted value would change a synced field.
func (s observedState) conflicts(now, want any, path ...string) bool {
	return s.synced(path...) && !equality.Semantic.DeepEqual(now, want)
}

func (s observedState) resourcesConflict() bool {
	c := s.set.container()
	differs := func(list string, now, want corev1.ResourceList) bool {
		for name := range now {
			if s.conflicts(now[name], want[name], "f:containers", named(c.Name), "f:resources", list, "f:"+string(name)) {
				return true
			}
		}
		return false
	}
	return differs("f:requests", c.Resources.Requests, s.spec.Resources.Requests) ||
		differs("f:limits", c.Resources.Limits, s.spec.Resources.Limits)
}

func (s observedState) spreadConflicts() bool {
	for _, now := range s.set.Spec.Template.Spec.TopologySpreadConstraints {
		kept := slices.ContainsFunc(s.spread(), func(want corev1.TopologySpreadConstraint) bool {
			return equality.Semantic.DeepDerivative(now, want)
		})
		key := fmt.Sprintf(`k:{"topologyKey":%q,"whenUnsatisfiable":%q}`, now.TopologyKey, now.WhenUnsatisfiable)
		if !kept && s.synced("f:topologySpreadConstraints", key) {
			return true
		}
	}
	return false
}

// affinityConflicts compares each list of rules, such as the required ones of nodeAffinity, because an apply replaces
// only the lists that it has.
func (s observedState) affinityConflicts() bool {
	now := affinityRules(s.set.Spec.Template.Spec.Affinity)
	for kind, lists := range affinityRules(s.spec.Affinity) {
		for name, want := range lists {
			if s.conflicts(now[kind][name], want, "f:affinity", "f:"+kind, "f:"+name) {
				return true
			}
		}
	}
	return false
}

// affinityRules returns the rules by the names of their fields. a may be nil.
func affinityRules(a *corev1.Affinity) (rules map[string]map[string]any) {
	if doc, err := json.Marshal(a); err == nil {
		_ = json.Unmarshal(doc, &rules) // each field of an Affinity is an object
	}
	return rules
}

func (s observedState) variableConflicts(want corev1.EnvVar) bool {
	c := s.set.container()
	return !slices.Contains(c.Env, want) && s.synced("f:containers", named(c.Name), "f:env", named(want.Name))
}
