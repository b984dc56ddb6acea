package trigger

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
)

// A workloadKind is a type of workloads that can follow tags.
type workloadKind struct {
	kube.Resource
	name  string   // the kind in objects
	pod   []string // the path of the pods' spec
	known *kube.Informer[workload]
}

// kinds returns all types of workloads.
func kinds() []*workloadKind {
	template := []string{"spec", "template", "spec"}
	return []*workloadKind{
		{Resource: kube.Resource{Group: "apps", Version: "v1", Resource: "deployments"}, name: "Deployment", pod: template},
		{Resource: kube.Resource{Group: "apps", Version: "v1", Resource: "statefulsets"}, name: "StatefulSet", pod: template},
		{Resource: kube.Resource{Group: "apps", Version: "v1", Resource: "daemonsets"}, name: "DaemonSet", pod: template},
		{
			Resource: kube.Resource{Group: "batch", Version: "v1", Resource: "cronjobs"}, name: "CronJob",
			pod: append([]string{"spec", "jobTemplate"}, template...),
		},
	}
}

// A workload has what this package needs of a workload. It is immutable.
type workload struct {
	uid, version string
	containers   []container // those that follow a tag
	wrong        string      // what is wrong with the annotation; then containers is empty
}

// A container follows a tag.
type container struct {
	list, name string
	image      string // the current image
	tag        tag
}

// read returns what this package needs of a workload. It returns the zero workload if there is no annotation.
func (k *workloadKind) read(o *unstructured.Unstructured) workload {
	text := o.GetAnnotations()[annotationKey]
	if text == "" || o.GetDeletionTimestamp() != nil {
		return workload{}
	}
	w := workload{uid: string(o.GetUID()), version: o.GetResourceVersion()}
	var err error
	if w.containers, err = k.containers(o, text); err != nil {
		w.containers, w.wrong = nil, err.Error()
	}
	return w
}

// triggered reports whether a workload has the annotation.
func (w workload) triggered() bool { return w.uid != "" }

// same reports whether two states of a workload have the same containers and the same problem.
func (w workload) same(other workload) bool {
	return w.wrong == other.wrong && slices.Equal(w.containers, other.containers)
}

// containers returns the containers that follow a tag. As on OpenShift, one mistake in the annotation disables all of
// its triggers.
func (k *workloadKind) containers(o *unstructured.Unstructured, annotation string) (all []container, err error) {
	items, err := parse(annotation)
	if err != nil {
		return nil, err
	}
	seen := map[[2]string]bool{}
	for n, i := range items {
		c, err := k.container(o, i)
		if err != nil {
			return nil, fmt.Errorf("trigger %d: %w", n+1, err)
		}
		at := [2]string{c.list, c.name}
		if seen[at] {
			return nil, fmt.Errorf("trigger %d: container %s has another trigger already; remove one of them", n+1, c.name)
		}
		seen[at] = true
		if !i.Paused {
			all = append(all, c)
		}
	}
	return all, nil
}

// container returns the container that an item names, with its current image.
func (k *workloadKind) container(o *unstructured.Unstructured, i item) (c container, err error) {
	if c.tag, err = i.follows(o.GetNamespace()); err != nil {
		return c, err
	}
	at, err := i.slot(strings.Join(k.pod, "."))
	if err != nil {
		return c, err
	}
	c.list = at.list
	found, _, _ := unstructured.NestedFieldNoCopy(o.Object, append(slices.Clone(k.pod), at.list)...)
	list, _ := found.([]any)
	for n, one := range list {
		fields, _ := one.(map[string]any)
		name, _ := fields["name"].(string)
		if at.name == name || at.name == "" && at.index == n {
			c.name = name
			c.image, _ = fields["image"].(string)
			return c, nil
		}
	}
	return c, fmt.Errorf("fieldPath is %q: the workload has no such container", i.FieldPath)
}

// patch returns a patch that sets the images of containers. It applies only if the workload has not changed in the
// meantime.
func (k *workloadKind) patch(w workload, changed []container) ([]byte, error) {
	lists := map[string][]map[string]string{}
	for _, c := range changed {
		lists[c.list] = append(lists[c.list], map[string]string{"name": c.name, "image": c.image})
	}
	var spec any = lists
	for _, field := range slices.Backward(k.pod[1:]) {
		spec = map[string]any{field: spec}
	}
	return json.Marshal(map[string]any{
		"metadata": map[string]string{"resourceVersion": w.version}, k.pod[0]: spec,
	})
}
