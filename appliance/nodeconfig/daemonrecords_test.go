package nodeconfig_test

import (
	"math/rand/v2"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

// The model: a mirror exists, with its CA, as long as the command or the DaemonSet wants it.
func TestAMirrorLastsUntilItsLastWriterLeaves(t *testing.T) {
	const r = nodeconfig.Containerd
	mirror := oneNode()
	mirror.Named = true
	none := nodeconfig.Site{Endpoints: mirror.Endpoints, Named: true}

	for seed := range uint64(20) {
		n, random := newNode(t), rand.New(rand.NewPCG(seed, 0))
		n.write("/etc/hosts", "")
		var command, daemonSet bool
		var steps []int
		for range 10 {
			step := random.IntN(5)
			steps = append(steps, step)
			switch step {
			case 0:
				command = true
				n.fit(mirror, r)
			case 1:
				command = false
				n.fit(none, r)
			case 2:
				command = false
				n.remove(r)
			case 3:
				daemonSet = true
			case 4:
				daemonSet = false
				n.said(n.pod().WithdrawMirrors(none, r))
			}
			if daemonSet {
				_, changes, err := n.pod().InstallLive(mirror, r)
				n.said(changes, err)
			}

			for _, name := range []string{"hosts.toml", "skerry.crt"} {
				if _, has := n.etc()[certsD+"quay.io/"+name]; has != (command || daemonSet) {
					t.Fatalf("seed %d, steps %v: %s exists: %t", seed, steps, name, has)
				}
			}
		}
	}
}
