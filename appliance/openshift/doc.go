// Package openshift is the wing for the releases and updates of disconnected OpenShift. It has no code of its own.
//
//	release  selects releases from an update graph, and computes such graphs
//	updates  is the update service, and knows what a release lacks
//	ready    checks that the registry has all images of a cluster, a release or a list
package openshift
