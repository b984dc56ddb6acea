//go:build kubelet

package kubelet

import (
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

// connectedByDaemonSet lets the DaemonSet repair a stale address and a lost CA. Its files must outlast it.
func (i installation) connectedByDaemonSet(t *testing.T) {
	i.Run(t, `sed -i 's/.* skerry.skerry.svc$/127.0.0.9 skerry.skerry.svc/' /etc/hosts
		rm -r /etc/containerd/certs.d/`+i.registry.Host)
	i.writeCA(t) // without the CA, the first round would fail
	i.Run(t, machine.Manual(t, "kubernetes.md", "kubectl apply -k"))
	i.Run(t, "kubectl delete -k packaging/kubernetes/machines")
	i.runs(t, "connected", "team/app:1")
}
