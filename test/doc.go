// Package test holds what no single package can check about itself: the import
// ladder, tidiness, and, in the packages below it, the running binary judged
// from outside.
//
//	acme/         certificates from a real ACME server
//	airgap/       a disconnected OpenShift site that leaves oc-mirror, from month to month
//	alerts/       alert rules and the dashboard, by promtool
//	bench/        the same work against Skerry and its peers
//	boot/         network boot of virtual machines, by the manual
//	bundle/       large bundles, while their programs are killed
//	clients/      pushes and pulls with the clients that people use
//	cluster/      real nodes in network namespaces, with failing machines and networks
//	conformance/  the OCI distribution specification, section by section
//	console/      the web console in a real browser
//	corruption/   flipped bits, lost blocks and read errors in each file of a data directory
//	crash/        kills the process at the worst instants and reopens it
//	deletions/    the same deletions with this program and the previous release, in random registries
//	directories/  logins with OpenLDAP and Samba
//	disks/        large pushes and cold starts on modelled SD cards, eMMC and spinning disks; failed writes
//	identities/   the manual's examples for OIDC
//	kube/         a Kubernetes API server beside it, and OpenShift's API for images
//	kubelet/      its StatefulSet under a real kubelet, installed by the manual
//	laptop/       the program for Windows under wine, beside the program for Linux
//	lines/        each job on each kind of bad line
//	node/         whole nodes and clusters inside the test process
//	packaging/    the packages and the image
//	promises/     what later releases keep: names, and data directories of earlier releases
//	routes/       each shape of image through each route between registries
//	runtimes/     the manual's first steps with current Docker, podman and containerd
//	scans/        vulnerability scans, compared with Trivy
//	sites/        a centre and its sites
//	storage/      blobs in object stores, by the servers that can be had here
//	tour/         each feature once, by the manual: from a shell, under the unit and in Kubernetes
//	vm/           the package on a virtual machine: upgrade, late disk and power cuts
//	years/        eleven years without a visit, in simulated time
//
// These packages support the tests:
//
//	await/        polls for a condition, and finds free ports
//	clock/        gives a process a wrong clock
//	line/         a connection that tests can cut, corrupt and measure
//	pauses/       adds random pauses to the sources, for make stress
//	peers/        an OIDC issuer, an LDAP directory and their CA
//	fakes3/       an object store in memory
//	faketime/     runs whole nodes in fake time, on a network in memory
//	refused/      an address that refuses connections
//	rounds/       a sample of the rounds for make test, and all for make test-all
//	skerry/       builds the program for a test, and starts, stops, kills and restarts it
//	tally/        runs the stages of make test and counts
//
// Tests of all packages share meta/metatest for metadata, appliance/oci/ocitest for
// images, and tls/tlstest for certificates.
//
// A test without a build tag needs only Go and the shell's basic commands. Give a
// unit test the tag system if it needs root, git or another program: make test-all
// finds it by that tag.
package test
