package operator

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/resource"
)

// tellTries is how often a status is written if other programs change the object at the same time.
const tellTries = 4

// writeStatuses writes the status of the objects where it has changed. On OpenShift it also writes a summary.
func (o *Operator) writeStatuses(ctx context.Context, in importResult, release string) error {
	conditions := map[string][]resource.Condition{}
	version := ""
	for _, k := range resource.Kinds() {
		have := in.objects[k.Name]
		if have == nil {
			continue
		}
		now, own, err := o.ownStatus(k.Name)
		if err != nil {
			return err
		}
		conditions[k.Name] = own
		if k.Name == resource.ConfigKind {
			version, _ = now["version"].(string)
		}
		seen := have.GetGeneration()
		err = o.write(ctx, kindOf(k), have, func(have *unstructured.Unstructured) map[string]any {
			return statusOf(have, now, seen)
		})
		if err != nil {
			return err
		}
	}
	if !o.cfg.Cluster.Serves(configGroup) {
		return nil
	}
	return o.sumUp(ctx, versions(release, version), conditions[resource.ConfigKind], conditions[resource.PrunerKind])
}

// ownStatus returns the status that this node computes for the single object of a kind, and its conditions.
func (o *Operator) ownStatus(kind string) (map[string]any, []resource.Condition, error) {
	k, _ := resource.KindOf(kind)
	doc, err := o.cfg.Registry.Status(k)
	if err != nil {
		return nil, nil, err
	}
	now := new(unstructured.Unstructured)
	if err := now.UnmarshalJSON(doc); err != nil {
		return nil, nil, fmt.Errorf("read status of %s: %w", k.Short, err)
	}
	status, _ := now.Object["status"].(map[string]any)
	conditions, err := resource.Conditions(doc)
	return status, conditions, err
}

// writtenStatus is a status that was written, and the resource version of the object afterwards. A cluster may store
// less than it is given, and then the status would always seem to differ.
type writtenStatus struct {
	version string
	status  map[string]any
}

// write writes the status that next returns for an object, unless the object has it already.
func (o *Operator) write(
	ctx context.Context, k kind, have *unstructured.Unstructured, next func(*unstructured.Unstructured) map[string]any,
) error {
	all := o.objects(k, "")
	for tries := 1; ; tries++ {
		status := next(have)
		before := o.written[k.name]
		if reflect.DeepEqual(have.Object["status"], any(status)) ||
			before.version == have.GetResourceVersion() && reflect.DeepEqual(before.status, status) {
			return nil
		}
		changed := have.DeepCopy()
		changed.Object["status"] = status
		now, err := all.UpdateStatus(ctx, changed, metav1.UpdateOptions{})
		if err == nil {
			o.written[k.name] = writtenStatus{now.GetResourceVersion(), status}
			return nil
		}
		if !apierrors.IsConflict(err) || tries == tellTries {
			return fmt.Errorf("write status of %s %s: %w", k.name, have.GetName(), err)
		}
		if have, err = all.Get(ctx, have.GetName(), metav1.GetOptions{}); err != nil {
			return fmt.Errorf("read %s: %w", k.name, err)
		}
	}
}

// statusOf returns the status for an object of the cluster. seen is the generation of the object that the status is
// about. Conditions that have not changed keep their time.
func statusOf(have *unstructured.Unstructured, now any, seen int64) map[string]any {
	status, _ := now.(map[string]any)
	status = runtime.DeepCopyJSON(status)
	conditions, is := status["conditions"].([]any)
	if !is {
		return status
	}
	status["observedGeneration"] = seen
	old, _, _ := unstructured.NestedSlice(have.Object, "status", "conditions")
	keepTimes(old, conditions)
	return status
}

// keepTimes copies the times of conditions that have not changed.
func keepTimes(old, now []any) {
	for _, c := range now {
		c, _ := c.(map[string]any)
		i := slices.IndexFunc(old, func(o any) bool {
			was, _ := o.(map[string]any)
			return was["type"] == c["type"] && was["status"] == c["status"]
		})
		if i >= 0 {
			c["lastTransitionTime"] = old[i].(map[string]any)["lastTransitionTime"]
		}
	}
}

// sumUp writes the ClusterOperator, which OpenShift's console and upgrades use.
func (o *Operator) sumUp(ctx context.Context, versions []any, config, pruner []resource.Condition) error {
	k := ofOpenShift("clusteroperators", "ClusterOperator")
	have, err := o.get(ctx, k, "", operatorName)
	if err != nil {
		return err
	}
	if have == nil {
		doc, err := object{kind: k, name: operatorName, fields: map[string]any{"spec": map[string]any{}}}.document()
		if err != nil {
			return err
		}
		have, err = o.objects(k, "").Create(ctx, doc, metav1.CreateOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", k.name, err)
		}
	}
	now := time.Now().UTC()
	return o.write(ctx, k, have, func(have *unstructured.Unstructured) map[string]any {
		conditions := []any{}
		for _, c := range summary(config, pruner, now) {
			conditions = append(conditions, map[string]any{
				"type": c.Type, "status": c.Status, "reason": c.Reason, "message": c.Message,
				"lastTransitionTime": now.Format(time.RFC3339),
			})
		}
		old, _, _ := unstructured.NestedSlice(have.Object, "status", "conditions")
		keepTimes(old, conditions)
		return map[string]any{
			"conditions": conditions, "relatedObjects": related(o.cfg.Cluster.Home()), "versions": versions,
		}
	})
}

// versions returns the versions for the ClusterOperator. An upgrade of OpenShift waits until the operator has the
// version of the new release. Since the registry needs no change for that, it always reports that version.
func versions(release, own string) []any {
	one := func(name, version string) any { return map[string]any{"name": name, "version": version} }
	return []any{one("operator", cmp.Or(release, own)), one("skerry", own)}
}

// operatorName is the name of OpenShift's operator for its image registry.
const operatorName = "image-registry"

// degradedAfter is how long a problem must last until the cluster counts as degraded. During an upgrade, the machines
// of a cluster are down one after the other.
const degradedAfter = 5 * time.Minute

// summary combines conditions to one of each type. It is the worst of those whose names end with the type.
func summary(config, pruner []resource.Condition, now time.Time) (all []resource.Condition) {
	every := slices.Clone(config)
	for _, c := range pruner {
		c.Type = "ImagePruner" + c.Type
		every = append(every, c)
	}
	every = slices.DeleteFunc(every, func(c resource.Condition) bool {
		return strings.HasSuffix(c.Type, "Degraded") && c.Status == "True" && now.Sub(c.Since) < degradedAfter
	})
	return []resource.Condition{
		worst(every, "Available", "True", "Unknown", "False"),
		worst(every, "Progressing", "False", "Unknown", "True"),
		worst(every, "Degraded", "False", "Unknown", "True"),
	}
}

// worst combines the conditions whose type ends with kind. statuses are in the order from good to bad.
func worst(all []resource.Condition, kind string, statuses ...string) resource.Condition {
	all = slices.DeleteFunc(slices.Clone(all), func(c resource.Condition) bool { return !strings.HasSuffix(c.Type, kind) })
	sum := resource.Condition{Type: kind, Status: statuses[0]}
	for _, status := range statuses {
		if slices.ContainsFunc(all, func(c resource.Condition) bool { return c.Status == status }) {
			sum.Status = status
		}
	}
	var reasons, texts []string
	for _, c := range all {
		if c.Status != sum.Status {
			continue
		}
		if c.Reason != "" && c.Reason != "AsExpected" {
			reasons = append(reasons, strings.TrimSuffix(c.Type, kind)+c.Reason)
		}
		if c.Message != "" {
			texts = append(texts, c.Type+": "+c.Message)
		}
	}
	slices.Sort(reasons)
	slices.Sort(texts)
	sum.Reason = cmp.Or(strings.Join(reasons, "::"), "AsExpected")
	sum.Message = strings.Join(texts, "\n")
	return sum
}

// related returns the objects that oc adm inspect collects.
func related(home string) []any {
	one := func(group, plural, name string) any {
		return map[string]any{"group": group, "resource": plural, "name": name}
	}
	const group = "imageregistry.operator.openshift.io"
	all := []any{
		one(group, "configs", resource.SingleName), one(group, "imagepruners", resource.SingleName),
		one("", "namespaces", resource.SecretNamespace),
	}
	if home != resource.SecretNamespace {
		all = append(all, one("", "namespaces", home))
	}
	return all
}
