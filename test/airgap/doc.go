// Package airgap follows a disconnected OpenShift site from month to month, with the real program. The vendor is a
// mock, and the cluster is a model that reads the output of skerry node-config.
package airgap
