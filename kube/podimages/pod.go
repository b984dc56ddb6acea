package podimages

import (
	"encoding/json"
	"fmt"
)

// A pod has what this package needs of a pod, a pod template or a workload. A workload has no containers itself.
type pod struct {
	Metadata struct {
		Annotations     map[string]string
		OwnerReferences []struct{ Controller bool }
	}
	Spec struct{ InitContainers, Containers, EphemeralContainers []container }
}

type container struct{ Name, Image string }

// templates returns the path of the pod template in the objects of each resource. A pod is its own template.
func templates() map[string][]string {
	inSpec := []string{"spec", "template"}
	return map[string][]string{
		"/pods": {}, "/podtemplates": {"template"}, "/replicationcontrollers": inSpec,
		"apps/deployments": inSpec, "apps/statefulsets": inSpec, "apps/daemonsets": inSpec, "apps/replicasets": inSpec,
		"batch/jobs": inSpec, "batch/cronjobs": {"spec", "jobTemplate", "spec", "template"},
	}
}

// An object is a pod, or a workload with its pod template.
type object struct{ whole, template pod }

// read reads an object whose pod template is at a path.
func read(raw json.RawMessage, path []string) (o object, err error) {
	if err := json.Unmarshal(raw, &o.whole); err != nil {
		return o, fmt.Errorf("read object: %w", err)
	}
	for _, field := range path {
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(raw, &fields); err != nil {
			return o, fmt.Errorf("read object: %w", err)
		}
		if raw = fields[field]; raw == nil {
			return o, nil
		}
	}
	if err := json.Unmarshal(raw, &o.template); err != nil {
		return o, fmt.Errorf("read pod template: %w", err)
	}
	return o, nil
}

// controlled reports whether a controller has made the object.
func (o object) controlled() bool {
	for _, owner := range o.whole.Metadata.OwnerReferences {
		if owner.Controller {
			return true
		}
	}
	return false
}

// always reports whether all names must be looked up.
func (o object) always() bool {
	const key = "alpha.image.policy.openshift.io/resolve-names"
	return o.whole.Metadata.Annotations[key] == "*" || o.template.Metadata.Annotations[key] == "*"
}

// A containerSlot is a container and its place in the spec of a pod.
type containerSlot struct {
	container
	list   string
	index  int
	always bool // see [Tag]
}

func (o object) slots() (all []containerSlot) {
	always := o.always()
	add := func(list string, containers []container) {
		for i, c := range containers {
			all = append(all, containerSlot{c, list, i, always})
		}
	}
	add("initContainers", o.template.Spec.InitContainers)
	add("containers", o.template.Spec.Containers)
	add("ephemeralContainers", o.template.Spec.EphemeralContainers)
	return all
}

// changed returns the containers whose images must be looked up after an update.
func (o object) changed(old object) (all []containerSlot) {
	if o.always() != old.always() {
		return o.slots()
	}
	known := map[container]bool{}
	for _, s := range old.slots() {
		known[s.container] = true
	}
	for _, s := range o.slots() {
		if !known[s.container] {
			all = append(all, s)
		}
	}
	return all
}
