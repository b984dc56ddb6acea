package operator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A statefulSet has the fields of the registry's StatefulSet that are needed here.
type statefulSet struct {
	Metadata metadata
	Spec     struct {
		Replicas             *int32
		ServiceName          string
		Selector             metav1.LabelSelector
		VolumeClaimTemplates []struct{ Metadata struct{ Name string } }
		Template             struct {
			Metadata struct{ Labels, Annotations map[string]string }
			Spec     corev1.PodSpec
		}
	}
	Status struct{ ReadyReplicas, UpdatedReplicas int32 }
}

// replicas returns the number of replicas, which is 1 by default.
func (s *statefulSet) replicas() int32 {
	if s.Spec.Replicas == nil {
		return 1
	}
	return *s.Spec.Replicas
}

// container returns the registry's container, which is the first one.
func (s *statefulSet) container() corev1.Container {
	if c := s.Spec.Template.Spec.Containers; len(c) > 0 {
		return c[0]
	}
	return corev1.Container{}
}

// isEphemeral reports whether the volume with a directory is deleted together with its pod.
func (s *statefulSet) isEphemeral(dir string) bool {
	volume, at := "", ""
	for _, m := range s.container().VolumeMounts {
		path := strings.TrimSuffix(m.MountPath, "/")
		if (dir == path || strings.HasPrefix(dir, path+"/")) && len(path) >= len(at) {
			volume, at = m.Name, path
		}
	}
	for _, c := range s.Spec.VolumeClaimTemplates {
		if c.Metadata.Name == volume {
			return false
		}
	}
	for _, v := range s.Spec.Template.Spec.Volumes {
		if v.Name == volume {
			return v.EmptyDir != nil
		}
	}
	return true
}

// workload returns the settings of the Config for the pods. Fields that it leaves out stay as the manifest of the
// StatefulSet has them.
func (s observedState) workload(replicas int32) (object, error) {
	notes, runtimeClass, err := s.overrides()
	if err != nil {
		return object{}, err
	}
	container := map[string]any{"name": s.set.container().Name}
	if env := s.environment(); len(env) > 0 {
		container["env"] = env
	}
	pod := map[string]any{"containers": []any{container}}
	if s.spec.NodeSelector != nil {
		pod["nodeSelector"] = s.nodeSelector()
	}
	if s.spec.Affinity != nil {
		pod["affinity"] = s.spec.Affinity
	}
	if len(s.spec.Tolerations) > 0 {
		pod["tolerations"] = s.spec.Tolerations
	}
	if runtimeClass != "" {
		pod["runtimeClassName"] = runtimeClass
	}
	spec := map[string]any{"template": map[string]any{"metadata": annotated(s.podNotes(notes)), "spec": pod}}
	// The API server resets a field that its only manager stops applying. So the number stays in until it is released.
	if replicas != s.set.replicas() || s.set.applied("f:replicas") {
		spec["replicas"] = replicas
	}
	if s.spec.RolloutStrategy != "" {
		// A pod of a StatefulSet always ends before its successor starts. So this corresponds to Recreate, too.
		spec["updateStrategy"] = map[string]any{"type": "RollingUpdate"}
	}
	own := map[string]string{}
	maps.Copy(own, notes)
	if !s.migration.Standby() { // without the annotation, the Config takes over the number after the switch
		own[agreedNote] = strconv.Itoa(int(replicas))
		if s.ignoresReplicas() {
			own[agreedNote] += ignoredMark + strconv.Itoa(int(s.spec.Replicas))
		}
		if note := s.set.nextRaisedNote(replicas); note != "" {
			own[raisedNote] = note
		}
	}
	return s.ofSet(map[string]any{"metadata": annotated(own), "spec": spec}), nil
}

// nodeSelector returns spec.nodeSelector, with OpenShift's default for the operating system.
func (s observedState) nodeSelector() map[string]string {
	all := map[string]string{corev1.LabelOSStable: "linux"}
	maps.Copy(all, s.spec.NodeSelector)
	return all
}

// annotated returns metadata with annotations.
func annotated(notes map[string]string) map[string]any {
	if len(notes) == 0 {
		return map[string]any{}
	}
	return map[string]any{"annotations": notes}
}

// ofSet returns the StatefulSet with some fields.
func (s observedState) ofSet(fields map[string]any) object {
	return object{kind: statefulSets(), namespace: s.set.Metadata.Namespace, name: s.set.Metadata.Name, fields: fields}
}

// lastRemovalStep returns the last step of a removal. The volume claims are deleted if spec.storage.managementState
// says that they belong to the registry. The next apply leaves that policy out, which resets it.
func (s observedState) lastRemovalStep() object {
	claims := "Retain"
	if s.spec.Storage.ManagementState == "Managed" {
		claims = "Delete"
	}
	return s.ofSet(map[string]any{"spec": map[string]any{
		"replicas": 0, "persistentVolumeClaimRetentionPolicy": map[string]any{"whenDeleted": "Retain", "whenScaled": claims},
	}})
}

// A patchOperation is an operation of a JSON patch.
type patchOperation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value"`
}

// replacePatches returns changes of fields that must be replaced as a whole, because apply would merge them with those
// of the manifest. Defaults apply only to fields that nothing else has set.
func (s observedState) replacePatches() (all []patchOperation) {
	c := s.set.container()
	pod := s.set.Spec.Template.Spec
	add := func(path string, now, want any) {
		if !equality.Semantic.DeepEqual(now, want) {
			all = append(all, patchOperation{"add", "/spec/template/spec/" + path, want})
		}
	}
	if s.spec.Resources != nil {
		add("containers/0/resources", c.Resources, *s.spec.Resources)
	} else if !s.set.setByOthers("f:containers", named(c.Name), "f:resources") {
		add("containers/0/resources", c.Resources, corev1.ResourceRequirements{Requests: corev1.ResourceList{
			corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("256Mi"),
		}})
	}
	if s.spec.TopologySpreadConstraints != nil || !s.set.setByOthers("f:topologySpreadConstraints") {
		add("topologySpreadConstraints", pod.TopologySpreadConstraints, s.spread())
	}
	return all
}

// overrides returns the settings in spec.unsupportedConfigOverrides: annotations, and the runtime class of the pods.
func (s observedState) overrides() (map[string]string, string, error) {
	var o struct {
		Deployment struct {
			Annotations      map[string]string
			RuntimeClassName string
		}
	}
	if raw := s.spec.UnsupportedConfigOverrides.Raw; len(raw) > 0 {
		if err := json.Unmarshal(raw, &o); err != nil {
			return nil, "", fmt.Errorf("invalid unsupportedConfigOverrides: %w", err)
		}
	}
	return o.Deployment.Annotations, o.Deployment.RuntimeClassName, nil
}

// podNotes returns the annotations of pods. Earlier versions set dependenciesNote for spec.httpSecret. It keeps its
// value, because its removal would replace all pods.
func (s observedState) podNotes(notes map[string]string) map[string]string {
	checksum := s.set.Spec.Template.Metadata.Annotations[dependenciesNote]
	if checksum == "" {
		return notes
	}
	all := map[string]string{dependenciesNote: checksum}
	maps.Copy(all, notes)
	return all
}

// spread returns spec.topologySpreadConstraints. Constraints without a selector apply to the registry's own pods. The
// default is that of OpenShift.
func (s observedState) spread() []corev1.TopologySpreadConstraint {
	own := &metav1.LabelSelector{MatchLabels: s.set.Spec.Selector.MatchLabels}
	all := slices.Clone(s.spec.TopologySpreadConstraints)
	if all != nil || s.spec.NodeSelector != nil {
		for i := range all {
			if all[i].LabelSelector == nil {
				all[i].LabelSelector = own
			}
		}
		return all
	}
	honor := corev1.NodeInclusionPolicyHonor
	for _, key := range append([]string{corev1.LabelHostname}, s.labels...) {
		all = append(all, corev1.TopologySpreadConstraint{
			MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: own,
			MatchLabelKeys: []string{"controller-revision-hash"}, NodeAffinityPolicy: &honor, NodeTaintsPolicy: &honor,
		})
	}
	return all
}

// environment returns the variables for the proxy. Settings that the Config leaves out are those of the cluster. The
// API server is never reached through a proxy, because otherwise a wrong setting could not be undone.
func (s observedState) environment() (env []corev1.EnvVar) {
	set := func(name, value string) {
		if value != "" {
			env = append(env, corev1.EnvVar{Name: name, Value: value})
		}
	}
	set("HTTP_PROXY", cmp.Or(s.spec.Proxy.HTTP, s.proxy.HTTP))
	set("HTTPS_PROXY", cmp.Or(s.spec.Proxy.HTTPS, s.proxy.HTTPS))
	direct := cmp.Or(s.spec.Proxy.NoProxy, s.proxy.NoProxy)
	if len(env) > 0 {
		direct = strings.TrimPrefix(direct+",$(KUBERNETES_SERVICE_HOST),.svc,.cluster.local", ",")
	}
	set("NO_PROXY", direct)
	return env
}
