// Package plane runs a real Kubernetes control plane for tests: etcd, kube-apiserver and a
// few controllers on the loopback interface, without nodes.
//
//	p := plane.Start(t)
//	p.Kubectl("create", "namespace", "team")
//	token := p.Kubectl("create", "token", "default", "--namespace", "team")
//	p.Pause() // the API server takes connections, and says nothing
//
// RBAC decides, and for nodes what Kubernetes has for them. The controllers fill aggregated
// roles, and make the service account of each namespace, the tokens of Secrets, and the pods of
// StatefulSets. The programs are those of PLANE in tools.mk, and PATH must lead to them.
// See make kube.
package plane
