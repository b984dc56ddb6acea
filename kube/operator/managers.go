package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube"
)

// agreedNote is an annotation of the StatefulSet. It has the number of replicas that the operator last set or accepted.
const agreedNote = "skerry.dev/agreed-replicas"

// replicasAsApplied reports whether the number of replicas is the one that this operator last set or accepted. Earlier
// versions wrote no agreedNote, and stayed a manager of the field instead.
func (s *statefulSet) replicasAsApplied() bool {
	return s.Metadata.Annotations[agreedNote] == strconv.Itoa(int(s.replicas())) || s.applied("f:replicas")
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
	for _, m := range s.Metadata.ManagedFields {
		if m.Subresource == "scale" && has(m.FieldsV1, "f:spec", "f:replicas") {
			return true
		}
	}
	return false
}

// applied reports whether this operator has set a field of the spec. Without a field, it reports whether it has ever
// set any.
func (s *statefulSet) applied(field ...string) bool {
	for _, m := range s.Metadata.ManagedFields {
		if m.Manager == kube.Manager && m.Operation == "Apply" && has(m.FieldsV1, append([]string{"f:spec"}, field...)...) {
			return true
		}
	}
	return false
}

// setByOthers reports whether something else, for example a manifest, has set a field.
func (s *statefulSet) setByOthers(path ...string) bool {
	for _, m := range s.Metadata.ManagedFields {
		if m.Manager != kube.Manager && has(m.FieldsV1, append([]string{"f:spec", "f:template", "f:spec"}, path...)...) {
			return true
		}
	}
	return false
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
