//go:build kubelet && drains

package kubelet

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/kubelet/machine"
)

const drainsPage = "kubernetes-operate.md"

// A fleet is a registry on three machines in three zones. skerry-0 runs on node1, with the control plane.
type fleet struct {
	installation
	clients *load
}

func TestDrainsOnThreeMachines(t *testing.T) {
	m := machine.Start(t)
	m.Run(t, "kubectl apply --server-side -k packaging/kubernetes")
	f := fleet{installation: installation{m, m.Connect(t, "skerry", "skerry")}}
	f.clients = &load{registry: f.registry, pullOnce: true}
	m.Join(t, 2)
	m.Join(t, 3)
	m.Run(t, "for n in 1 2 3; do kubectl label node node$n topology.kubernetes.io/zone=zone$n; done")
	step := func(name string, do func(*testing.T)) {
		if !t.Run(name, do) {
			t.FailNow()
		}
	}

	stop := f.clients.start(t)
	step("all machines are drained after a scale-up", f.drainAfterScaleUp)
	step("a machine is drained during an update", f.drainDuringUpdate)
	step("an update waits for a drained pod, and repairs it", f.updateWhileDrained)
	stop()
	t.Logf("%d pulls; %d pushes, with %d retries", f.clients.pulls, len(f.clients.pushed()), f.clients.repeated)

	lost := f.machineOf(t, "skerry-1")
	m.Unplug(t, lost)
	step("pushes fail at once in a scale-down with a dead machine", f.scaleDownWithDeadMachine)
	m.Join(t, 4)
	step("the dead machine is replaced", func(t *testing.T) { f.replace(t, lost) })
	for _, image := range f.clients.pushed() {
		if err := f.clients.pull(t.Context(), image); err != nil {
			t.Error(err)
		}
	}
}

func (f fleet) machineOf(t *testing.T, pod string) string {
	t.Helper()
	return f.Run(t, "kubectl get pod -n skerry "+pod+" -o jsonpath={.spec.nodeName}")
}

func (f fleet) drain(t *testing.T, name string) {
	t.Helper()
	f.Run(t, strings.ReplaceAll(machine.Manual(t, drainsPage, "kubectl drain"), "MACHINE", name))
}

func (f fleet) awaitStatus(t *testing.T, want string) {
	t.Helper()
	f.Await(t, "{ "+f.registry.Exec(0, "status")+" || true; } | tr -s ' \n' ' '", want)
}

// awaitUpdate also checks that kubectl does not report success too early.
func (f fleet) awaitUpdate(t *testing.T) {
	t.Helper()
	f.Run(t, "kubectl rollout status -n skerry statefulset/skerry --timeout 4m")
	if n := f.Run(t, "kubectl get -n skerry statefulset/skerry -o jsonpath={.status.updatedReplicas}"); n != "3" {
		t.Errorf("the rollout has ended with %s new pods", n)
	}
}

func (f fleet) drainAfterScaleUp(t *testing.T) {
	var large []loadImage
	for n := range 12 {
		name := fmt.Sprint("team/large:", n)
		data := []byte(strings.Repeat(rand.Text(), 300<<10))
		d, err := f.registry.TryPush(t.Context(), name, machine.Image{Files: map[string][]byte{"data": data}})
		if err != nil {
			t.Fatal(err)
		}
		large = append(large, loadImage{name, d})
	}
	f.Run(t, "tc qdisc add dev eth0 root tbf rate 24mbit burst 64kb latency 30ms") // the copies take half a minute
	f.registry.Scale(t, 3)
	for _, name := range []string{"node1", "node2", "node3"} {
		f.drain(t, name)
		f.Run(t, "tc qdisc replace dev eth0 root pfifo limit 1000")
		for _, image := range large {
			if err := f.clients.pull(t.Context(), image); err != nil {
				t.Errorf("without %s: %v", name, err)
			}
		}
		f.Run(t, "kubectl uncordon "+name)
	}
	f.Await(t, machine.Manual(t, drainsPage, "reason=PodHeld"), "the only available copy")
	f.awaitStatus(t, "All is well")
}

func (f fleet) drainDuringUpdate(t *testing.T) {
	f.Run(t, "kubectl rollout restart -n skerry statefulset/skerry")
	f.Await(t, "kubectl get events -n skerry --field-selector reason=SuccessfulDelete", "skerry-2")
	f.drain(t, "node1")
	f.Run(t, "kubectl uncordon node1")
	f.awaitUpdate(t)
}

func (f fleet) updateWhileDrained(t *testing.T) {
	const bad = "localhost/skerry:missing"
	name := f.machineOf(t, "skerry-1")
	f.drain(t, name)
	f.Run(t, "kubectl diff --server-side -k packaging/kubernetes") // a hold is no drift
	f.Run(t, "kubectl set image -n skerry statefulset/skerry skerry="+bad)
	f.awaitStatus(t, "Waiting for skerry-1")
	f.field(t, "pod/skerry-1", ".spec.containers[0].image", bad)
	f.field(t, "pod/skerry-2", ".spec.containers[0].image", machine.SkerryImage)
	f.Run(t, "kubectl uncordon "+name+"; kubectl rollout undo -n skerry statefulset/skerry")
	f.awaitUpdate(t)

	f.Run(t, machine.Manual(t, drainsPage, "holds=off"))
	f.field(t, "pod/skerry-0", `.metadata.labels.skerry\.dev/hold`, "")
	f.Run(t, machine.Manual(t, drainsPage, "holds-"))
	f.awaitStatus(t, "All is well")
}

func (f fleet) scaleDownWithDeadMachine(t *testing.T) {
	f.Run(t, "kubectl scale -n skerry statefulset/skerry --replicas 2")
	f.Await(t, f.registry.Exec(0, "cluster members --output json"), "draining")
	f.awaitStatus(t, "skerry-1 is unreachable")
	pod := f.registry.Pod(t, 0)
	for range 5 {
		begun := time.Now()
		_, err := pod.TryPush(t.Context(), "team/app:refused", f.Pause())
		took := time.Since(begun)
		t.Logf("after %s: %v", took, err)
		answer := new(machine.StatusError)
		if !errors.As(err, &answer) || answer.Status != http.StatusServiceUnavailable || took > 5*time.Second {
			t.Error("want HTTP 503 at once")
		}
	}
	f.Run(t, "kubectl scale -n skerry statefulset/skerry --replicas 3")
	f.field(t, "pod/skerry-2", ".metadata.deletionTimestamp", "")
	f.AwaitPod(t, "skerry", "skerry-2")
}

func (f fleet) replace(t *testing.T, lost string) {
	f.Run(t, strings.ReplaceAll(machine.Manual(t, drainsPage, "kubectl delete node"), "MACHINE", lost))
	f.Run(t, machine.Manual(t, drainsPage, "cluster remove"))
	f.awaitStatus(t, "delete --wait=false pvc data-skerry-1")
	f.Run(t, machine.Manual(t, drainsPage, "pvc data-skerry-1"))
	f.registry.AwaitNodes(t, 3)
	f.awaitStatus(t, "All is well")
}
