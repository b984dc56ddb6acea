// Package test holds what no single package can check about itself: the import
// ladder, tidiness, and, in the packages below it, the running binary judged
// from outside.
//
//	node/         whole nodes and clusters inside the test process
//	skerry/       starts bin/skerry for a test, and stops, kills and restarts it
//	await/        polls for a condition, and finds free ports
//	rounds/       a sample of the rounds for make test, and all for make test-all
//	peers/        an OIDC issuer, an LDAP directory and their CA
//	tour/         each feature once, by the manual: from a shell, under the unit and in Kubernetes
//	clients/      pushes and pulls with the clients that people use
//	conformance/  the OCI distribution specification, section by section
//	storage/      blobs in object stores, by the servers that can be had here
//	kube/         a Kubernetes API server beside it, and OpenShift's API for images
//	kubelet/      its StatefulSet under a real kubelet, installed by the manual
//	alerts/       alert rules and the dashboard, by promtool
//	crash/        kills the process at the worst instants and reopens it
//	corruption/   flipped bits, lost blocks and read errors in each file of a data directory
//	vm/           the package on a virtual machine: upgrade, late disk and power cuts
//	years/        eleven years without a visit, in simulated time
//	airgap/       a disconnected OpenShift site that leaves oc-mirror, from month to month
//	lines/        each job on each kind of bad line
//	promises/     what later releases keep: names, and data directories of earlier releases
//	bench/        the same work against Skerry and its peers
//	tally/        runs the stages of make test and counts
//
// Tests of all packages share meta/metatest for metadata, appliance/oci/ocitest for
// images, and tls/tlstest for certificates.
//
// A test without a build tag needs only Go and the shell's basic commands. Give a
// unit test the tag system if it needs root, git or another program: make test-all
// finds it by that tag.
package test
