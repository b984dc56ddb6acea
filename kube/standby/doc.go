// Package standby follows a migration from OpenShift's integrated registry (ADR 220).
//
//	the Service image-registry selects   the old Deployment   Skerry
//	a pod-template-hash (the pin)        exists               is in standby
//	Skerry's pods                        exists               serves, and the administrator can still return
//	Skerry's pods                        is gone              serves
//
// In standby, Skerry accepts loads and follows the image streams, but changes nothing that users see.
//
// The administrator takes each step with oc. Every node has a [Watch], which reads the [Facts] from the cluster.
// Nothing is stored, so no restart, upgrade or restore can bring back an old state.
package standby
