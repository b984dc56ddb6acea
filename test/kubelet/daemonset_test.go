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

const closedHosts = "/etc/containerd/certs.d/far.test/hosts.toml"

// closeFallback adds a mirror without fallback. A restart of the DaemonSet's pod must not touch its file.
func (i installers) closeFallback(t *testing.T) {
	t.Helper()
	upgrade := i.helm4 + " upgrade skerry packaging/helm -n skerry --reuse-values " +
		"--set 'machines.enabled=true,machines.noFallback=true,machines.mirrors={far.test}'"
	i.says(t, upgrade+" --dry-run=client --set image=far.test/skerry:1,pullPolicy=", "only from Skerry itself")
	i.Run(t, upgrade)
	i.Await(t, "cat "+closedHosts, "server =")
	written := i.Run(t, "stat -c %y "+closedHosts)
	i.Run(t, "kubectl delete pods -n skerry -l app.kubernetes.io/name=skerry-machines --timeout 2m")
	i.Await(t, "kubectl logs -n skerry daemonset/skerry-machines", "machine connected")
	i.says(t, "stat -c %y "+closedHosts, written)
}
