package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube"
)

// metadata has the fields of an object's metadata that are needed here.
type metadata struct {
	Name, Namespace string
	ResourceVersion string
	Generation      int64
	Annotations     map[string]string
	ManagedFields   []fieldManager
}

// managedBy reports whether a field of the spec has a manager of a certain sort.
func (m metadata) managedBy(matches func(fieldManager) bool, path ...string) bool {
	return slices.ContainsFunc(m.ManagedFields, func(f fieldManager) bool {
		return matches(f) && has(f.FieldsV1, append([]string{"f:spec"}, path...)...)
	})
}

// inPod returns the path below the spec of the StatefulSet for a path below the spec of its pods.
func inPod(path []string) []string { return append([]string{"f:template", "f:spec"}, path...) }

// named returns the key in managed fields for the list item with a name.
func named(name string) string { return fmt.Sprintf(`k:{"name":%q}`, name) }

// A fieldManager is a program that has set fields of an object.
type fieldManager struct {
	Manager, Operation, Subresource string
	Time                            time.Time // of its last change
	FieldsV1                        map[string]any
}

// appliesFiles reports whether another program than the registry has set the fields by a server-side apply.
func (f fieldManager) appliesFiles() bool {
	return f.Operation == "Apply" && f.Subresource == "" && f.Manager != kube.Manager
}

// syncs reports whether the manager may be a GitOps controller. People run kubectl, and under Helm the chart keeps
// the number of the Config. Argo CD applies on the client's side by default.
func (f fieldManager) syncs() bool {
	if strings.HasPrefix(f.Manager, "kubectl") || strings.HasPrefix(f.Manager, "helm") {
		return false
	}
	return f.appliesFiles() || strings.HasPrefix(f.Manager, "argocd")
}

// isOperator reports whether the entry has the fields that this operator applies.
func (f fieldManager) isOperator() bool { return f.Manager == kube.Manager && f.Operation == "Apply" }

// isKustomizeController reports whether the manager is a Kustomization of Flux, which always restores its fields.
func (f fieldManager) isKustomizeController() bool { return f.Manager == "kustomize-controller" }

// isHelmController reports whether the manager is Flux's Helm, which restores fields only with drift detection.
func (f fieldManager) isHelmController() bool { return f.Manager == "helm-controller" }

// agreedNote is an annotation of the StatefulSet. It has the number of replicas that the operator last set or accepted.
const agreedNote = "skerry.dev/agreed-replicas"

// ignoredMark adds an ignored number of the Config to agreedNote, as in "3, not 1".
const ignoredMark = ", not "

// agreement returns the numbers in agreedNote. Each may be empty.
func (s *statefulSet) agreement() (agreed, ignored string) {
	agreed, ignored, _ = strings.Cut(s.Metadata.Annotations[agreedNote], ignoredMark)
	return agreed, ignored
}

// replicasAsApplied reports whether the number of replicas is the one that this operator last set or accepted. Earlier
// versions wrote no agreedNote, and stayed a manager of the field instead.
func (s *statefulSet) replicasAsApplied() bool {
	agreed, _ := s.agreement()
	return agreed == strconv.Itoa(int(s.replicas())) || s.applied("f:replicas")
}

// scaledByOthers reports whether something else than this operator has set the number of replicas. A new StatefulSet
// with several replicas counts, too, because the default is one.
func (s *statefulSet) scaledByOthers() bool {
	if !s.applied() {
		return s.replicas() > 1
	}
	return !s.replicasAsApplied() || s.scalePending()
}

// scalePending reports whether kubectl scale has set a number that no round has taken over completely. That number can
// equal agreedNote, if an earlier one has reached only the Config.
func (s *statefulSet) scalePending() bool {
	return s.Metadata.managedBy(func(f fieldManager) bool { return f.Subresource == "scale" }, "f:replicas")
}

// applied reports whether this operator has set a field of the spec. Without a field, it reports whether it has ever
// set any.
func (s *statefulSet) applied(field ...string) bool {
	return s.Metadata.managedBy(fieldManager.isOperator, field...)
}

// setByOthers reports whether something else, for example a manifest, has set a field.
func (s *statefulSet) setByOthers(path ...string) bool {
	return s.Metadata.managedBy(func(f fieldManager) bool { return f.Manager != kube.Manager }, inPod(path)...)
}

// has reports whether managed fields have a path.
func has(fields map[string]any, path ...string) bool {
	for _, name := range path {
		inner, is := fields[name].(map[string]any)
		if !is {
			return false
		}
		fields = inner
	}
	return true
}

// release gives up the fields of the StatefulSet that manifests set as well. Otherwise a server-side apply of a
// manifest, as by Helm 4, would end with a conflict (ADR 37). The values stay as they are.
func (o *Operator) release(ctx context.Context, set *unstructured.Unstructured) error {
	entries, _, _ := unstructured.NestedSlice(set.Object, "metadata", "managedFields")
	kept, changed := released(entries)
	if !changed {
		return nil
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": set.GetResourceVersion(), "managedFields": kept},
	})
	if err == nil {
		_, err = o.objects(statefulSets(), set.GetNamespace()).Patch(ctx, set.GetName(), types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: kube.Manager})
	}
	if err != nil {
		return fmt.Errorf("release fields of StatefulSet %s: %w", set.GetName(), err)
	}
	return nil
}

// released returns managed fields without the claims of the registry on the replicas and on fields that it has
// replaced as a whole. It also drops the claim of kubectl scale, whose number the Config has taken over. It changes
// the entries in place.
func released(entries []any) (kept []any, changed bool) {
	for _, e := range entries {
		entry, _ := e.(map[string]any)
		ours := entry["manager"] == kube.Manager || entry["manager"] == kube.Manager+"-resume"
		if entry["subresource"] == "scale" || ours && entry["operation"] == "Update" {
			changed = true
			continue
		}
		if ours && has(entry, "fieldsV1", "f:spec", "f:replicas") {
			unstructured.RemoveNestedField(entry, "fieldsV1", "f:spec", "f:replicas")
			changed = true
		}
		kept = append(kept, entry)
	}
	return kept, changed
}
