package usage

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
)

// A source is a resource whose objects refer to images.
type source struct {
	group, version, resource string

	pod  string                               // the path of the pod spec, or "" if there is none
	more func(n *imageRefCollector, o object) // adds the images outside the pod spec; may be nil
}

// An object is a decoded JSON object: a Kubernetes object, or a part of one.
type object = map[string]any

// sources returns all resources that are watched. The images of other workloads, such as custom resources, are
// protected only while their pods exist.
func sources() []source {
	const template = "spec.template.spec"
	return []source{
		{"", "v1", "pods", "spec", running},
		{"", "v1", "podtemplates", "template.spec", nil},
		{"", "v1", "replicationcontrollers", template, nil},
		{"apps", "v1", "controllerrevisions", "data." + template, nil}, // for rollbacks of StatefulSets and DaemonSets
		{"apps", "v1", "daemonsets", template, nil},
		{"apps", "v1", "deployments", template, nil},
		{"apps", "v1", "replicasets", template, nil}, // for rollbacks of Deployments
		{"apps", "v1", "statefulsets", template, nil},
		{"batch", "v1", "cronjobs", "spec.jobTemplate." + template, nil},
		{"batch", "v1", "jobs", template, nil},

		{"apps.openshift.io", "v1", "deploymentconfigs", template, nil},
		{"build.openshift.io", "v1", "buildconfigs", "", built},
		{"build.openshift.io", "v1", "builds", "", built},
		{"image.openshift.io", "v1", "imagestreams", "", streamed},
	}
}

func (s source) Resource() kube.Resource {
	return kube.Resource{Group: s.group, Version: s.version, Resource: s.resource}
}

// String returns the name of the resource with its API group, for example deployments.apps.
func (s source) String() string { return strings.TrimSuffix(s.resource+"."+s.group, ".") }

// imageRefCollector collects the image names of one object.
type imageRefCollector struct {
	namespace     string // of the object
	withoutPushed bool   // see [Watch.Needed]
	all           []imageRef
}

func (c *imageRefCollector) add(reference any) {
	text, _ := reference.(string)
	if found := nameOf(text); found != "" && !strings.Contains(found, separator) {
		c.all = append(c.all, found)
	}
}

// named returns the image names of an object, sorted and without duplicates.
func (s source) named(o *unstructured.Unstructured) []imageRef { return s.collect(o, false) }

// collect is like named, but can leave out the tags of an image stream that have no source.
func (s source) collect(o *unstructured.Unstructured, withoutPushed bool) []imageRef {
	n := imageRefCollector{namespace: o.GetNamespace(), withoutPushed: withoutPushed}
	if s.pod != "" {
		eachImage(in(o.Object, strings.Split(s.pod, ".")...), n.add)
	}
	if s.more != nil {
		s.more(&n, o.Object)
	}
	slices.Sort(n.all)
	return slices.Compact(n.all)
}

// eachImage calls f with each value of a pod's spec that should name an image.
func eachImage(spec object, f func(reference any)) {
	for _, kind := range []string{"initContainers", "containers", "ephemeralContainers"} {
		for c := range list(spec, kind) {
			f(c["image"])
		}
	}
	for v := range list(spec, "volumes") {
		f(in(v, "image")["reference"])
	}
}

// running adds the digests that a pod actually runs. They can differ from the spec, because a tag may have moved, or
// the digest may be that of one architecture.
func running(n *imageRefCollector, pod object) {
	status := in(pod, "status")
	for _, kind := range []string{"initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"} {
		for c := range list(status, kind) {
			if id, _ := c["imageID"].(string); strings.Contains(id, "@") {
				n.add(id)
			}
		}
	}
}

// in returns the object at a path. It returns nil if the path is missing or does not lead to an object.
func in(o object, path ...string) object {
	for _, key := range path {
		o, _ = o[key].(object)
	}
	return o
}

// list iterates over the objects in the list o[key]. It skips other items.
func list(o object, key string) func(yield func(object) bool) {
	all, _ := o[key].([]any)
	return func(yield func(object) bool) {
		for _, item := range all {
			if o, is := item.(object); is && !yield(o) {
				return
			}
		}
	}
}
