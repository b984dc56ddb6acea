package operator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

// create creates the single object of a kind from the registry's copy. If this cluster had the object, a user has
// deleted it, so create resets it (ADR 235). It returns nil if the cluster does not have the kind.
func (o *Operator) create(ctx context.Context, k resource.Kind, set *statefulSet) (*unstructured.Unstructured, error) {
	doc, err := o.cfg.Registry.Object(k, resource.SingleName)
	if err != nil {
		return nil, err
	}
	deleted, err := o.clusterHad(k)
	if err != nil {
		return nil, err
	}
	if deleted {
		if doc, err = k.AfterDeletion(doc, o.cfg.Cluster.Serves(configGroup)); err != nil {
			return nil, err
		}
	}

	here := new(unstructured.Unstructured)
	if err := here.UnmarshalJSON(doc); err != nil {
		return nil, fmt.Errorf("read %s: %w", k.Short, err)
	}
	here.SetLabels(withoutToolMarks(here.GetLabels()))
	here.SetAnnotations(withoutToolMarks(here.GetAnnotations()))
	first := &unstructured.Unstructured{Object: bare(here)}
	if spec, is := first.Object["spec"].(map[string]any); is {
		maps.DeleteFunc(spec, func(_ string, v any) bool { return v == nil })
		if k.Name == resource.ConfigKind && set != nil {
			spec["replicas"] = int64(set.replicas()) // keep the current number
		}
	}

	made, err := o.objects(kindOf(k), "").Create(ctx, first, metav1.CreateOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil //nolint:nilnil // the cluster has the group, but not the kind
	}
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", k.Short, err)
	}
	if deleted {
		o.cfg.Log.InfoContext(ctx, "object reset after its deletion in the cluster", "kind", k.Short)
	}
	return made, nil
}

// clusterHad reports whether the registry's copy of an object is known to come from this cluster. The address of the
// API server cannot tell, because pods of different clusters use the same one.
func (o *Operator) clusterHad(k resource.Kind) (bool, error) {
	last, err := o.cfg.Registry.Noted()
	return o.clusterID != "" && last.ClusterID == o.clusterID && last.Owns(k.Name), err
}

// readClusterID returns the ID of the cluster, or "" if the cluster does not show it to this registry.
func (o *Operator) readClusterID(ctx context.Context) (string, error) {
	id, err := o.cfg.Cluster.ID(ctx)
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the ID of the cluster: %w", err)
	}
	return id, nil
}

// withoutToolMarks removes the labels or annotations by which deployment tools find the objects that they prune.
func withoutToolMarks(all map[string]string) map[string]string {
	marks := []string{
		"argoproj.io/", "fluxcd.io/", "helm.sh/", "applyset.kubernetes.io/",
		"app.kubernetes.io/instance", "app.kubernetes.io/managed-by",
	}
	maps.DeleteFunc(all, func(key, _ string) bool {
		return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(key, mark) })
	})
	return all
}
