// Images stands in for the part of OpenShift's API server that Skerry's syncer (kube/imagestream) calls. It serves
// ImageStreams and their pull secrets, Images, the mappings by which a registry reports a push, and the deletion of a
// tag. OpenShift's own server cannot be had as a module. Skerry serves the same API, but cannot judge its own syncer.
//
//	client ──▶ kube-apiserver ──▶ images ──▶ etcd, under a prefix of its own
//	   authentication, RBAC ◀──────┘
//
// It is built on k8s.io/apiserver like the original, so that lists, watches, conflicts,
// patches and errors are those of any API server, and RBAC of the kube-apiserver decides.
// What happens to streams follows openshift/openshift-apiserver, as far as ../../images_test.go
// holds it to that; the same tests run against an OpenShift cluster.
//
// The rest of the API is left out: imports, aliases, the permission to promote, and the resources that only show
// parts of a stream. A test that needs an imported image creates a mapping to the other registry.
//
// # Faults
//
// Tests make it fail through a second listener, -control:
//
//	PUT /faults   [{"verb": "create", "resource": "imagestreammappings", "status": 409, "times": 3}]
//	POST /expire  every watch ends with 410 Expired
//
// See type fault. New faults replace the old, and none heal.
package main
