// Package disruption keeps Kubernetes from taking a pod that the registry cannot spare.
//
// One rule decides whether a pod may go now: the other pods must have a quorum, and a copy of each of its blobs. Each
// pod runs a [Guard], which writes the result into the pod's label [kube.HoldLabel]. The objects in
// packaging/kubernetes/guards.yaml enforce the label:
//
//	label     eviction              rolling update
//	all       waits                 waits
//	updates   one pod at a time     waits until the pod has checked the rule, and drops the label
//	none      one pod at a time     replaces the pod
//
// A label counts only while its pod is ready. So a hold needs no leader, and ends with the process that has set it.
//
// The reasons are in ADR 109.
package disruption
