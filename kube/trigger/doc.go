// Package trigger updates the workloads of a Kubernetes cluster when tags of this registry change. The annotation
// image.openshift.io/triggers of a workload names containers and tags, as on OpenShift. When such a tag changes, the
// container gets the image with the new digest.
//
//	a push ─▶ Tags.Changed ─▶ which of the named tags changed? ─┐
//	                                                           ├─▶ queue ─▶ compare ─▶ patch, or an Event
//	Deployments, StatefulSets, … ─▶ which tags do they follow? ─┘
//
// The package stores no state. It compares the current images of a workload with its current tags, so it does not
// matter which changes happened while it was not running. If the cluster has image.openshift.io, OpenShift's own
// controller updates workloads, and this package does nothing.
//
// The permissions of the registry decide in which namespaces workloads are updated. An outdated workload in another
// namespace gets an event, and [Controller.Err] reports it.
//
// A tag is only a repository and a name here; [Tags] returns its digest.
package trigger
