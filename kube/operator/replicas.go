package operator

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/kube"
)

// raisedNote is an annotation of the StatefulSet. It has the number to which the operator has raised a synced one.
const raisedNote = "skerry.dev/raised-replicas"

// undoneMark follows the number in raisedNote after a sync has undone it. One sync can be a person's.
const undoneMark = ", undone"

// selfHealMax is the longest time that Argo CD's self-healing waits by default.
const selfHealMax = 5 * time.Minute

// ignoresReplicas reports whether spec.replicas of the Config must neither scale the StatefulSet nor follow it.
//
// Usually the last change on either object wins. If both numbers come from files, each apply would be such a change,
// and would empty volumes. So the Config's number is then ignored in these cases (ADR 235):
//
//   - It would remove nodes that the manifest asks for.
//   - A Kustomization of Flux holds the manifest's number, and would restore it.
//   - Drift detection has undone it, self-healing has done so twice, or it is already ignored.
//
// Otherwise the Config can add nodes, and remove them again. Helm keeps such a number.
func (s observedState) ignoresReplicas() bool {
	config, running := s.spec.Replicas, s.set.replicas()
	if s.shared || config == running {
		return false
	}

	manifest, inManifest := s.set.manifestReplicas()
	agreed, ignored := s.set.agreement()
	if ignored == strconv.Itoa(int(config)) {
		return inManifest || config < running // kubectl scale can hide the manifest until its next apply
	}
	if !inManifest || !s.replicasFromFile {
		return false
	}

	tooFew := config < min(manifest, running)
	held := running == manifest && s.set.Metadata.managedBy(fieldManager.isKustomizeController, "f:replicas")
	selfHealed := s.set.syncedSoon() && s.set.Metadata.Annotations[raisedNote] == agreed+undoneMark
	corrected := selfHealed || s.set.Metadata.managedBy(fieldManager.isHelmController, "f:replicas")
	undone := corrected && agreed == strconv.Itoa(int(config))
	return tooFew || held || undone
}

// nextRaisedNote returns raisedNote for a round that sets or accepts a number of replicas. "" means no annotation.
func (s *statefulSet) nextRaisedNote(replicas int32) string {
	note, number := s.Metadata.Annotations[raisedNote], strconv.Itoa(int(replicas))
	raised := strings.TrimSuffix(note, undoneMark)
	agreed, _ := s.agreement()

	switch {
	case number == raised, number == agreed:
		return note
	case replicas > s.replicas() && s.Metadata.managedBy(fieldManager.syncs, "f:replicas"):
		return number
	case note == agreed && s.syncedSoon():
		return raised + undoneMark
	}
	return ""
}

// syncedSoon reports whether a GitOps controller has set the replicas soon after the operator raised them. A later
// sync, such as an upgrade, does not show that the controller would do it again.
func (s *statefulSet) syncedSoon() bool {
	own := slices.IndexFunc(s.Metadata.ManagedFields, fieldManager.isOperator)
	if own < 0 || s.Metadata.Annotations[raisedNote] == "" {
		return false
	}
	deadline := s.Metadata.ManagedFields[own].Time.Add(selfHealMax)
	return s.Metadata.managedBy(func(f fieldManager) bool { return f.syncs() && !f.Time.After(deadline) }, "f:replicas")
}

// manifestReplicas returns the number of replicas in the chart's values or in the manifest, if there is one.
func (s *statefulSet) manifestReplicas() (int32, bool) {
	value := s.Metadata.Annotations[kube.ReplicasNote]
	if value == "none" { // the chart only repeats the current number
		return 0, false
	}
	if n, err := strconv.ParseInt(value, 10, 32); err == nil {
		return int32(n), true
	}
	return s.Metadata.appliedReplicas(s.replicas())
}

// replicasFromFile reports whether the current spec.replicas of a Config comes from a file or a chart.
func (m metadata) replicasFromFile(current int32) bool {
	if n, applied := m.appliedReplicas(current); applied && n == current {
		return true
	}
	return m.managedBy(func(f fieldManager) bool { return strings.HasPrefix(f.Manager, "helm") }, "f:replicas")
}

// appliedReplicas returns spec.replicas of the file that was last applied to an object, if the file has that field.
// The managers cannot tell that for a client-side apply, because the creator of an object also manages its defaults.
func (m metadata) appliedReplicas(current int32) (int32, bool) {
	if m.managedBy(fieldManager.appliesFiles, "f:replicas") {
		return current, true
	}
	var file struct{ Spec struct{ Replicas *int32 } }
	err := json.Unmarshal([]byte(m.Annotations[corev1.LastAppliedConfigAnnotation]), &file)
	if err != nil || file.Spec.Replicas == nil {
		return 0, false
	}
	return *file.Spec.Replicas, true
}
