//go:build kubelet

package kubelet

import (
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

// The tour turns all features on. Then three pods become one, because the machine takes no new pods. The status
// and the events explain each step.
func TestTourAndExplainedFailures(t *testing.T) {
	t.Parallel()
	m := machine.Start(t)
	r := tourTheChart(t, m)
	r.Admit(t, "team")
	r.Push(t, "team/app:1")
	t.Run("a mistyped tag is not found", func(t *testing.T) { mistypedTags(t, m, r) })

	const (
		config = "kubectl get configs.imageregistry.operator.openshift.io cluster -o jsonpath="
		health = config + `'{.status.readyReplicas} ready, {.status.conditions[?(@.type=="Degraded")].status}: ` +
			`{.status.conditions[?(@.type=="Degraded")].reason}'`
		messages = config + "'{.status.conditions[*].message}'"
		scale    = "kubectl scale -n skerry statefulset/skerry --replicas "
	)
	m.Await(t, health, "3 ready, False")
	m.Run(t, "kubectl cordon $(kubectl get nodes -o name); kubectl delete pod -n skerry skerry-1 --timeout 4m")
	pushed := r.Push(t, "team/app:2") // its blobs are on skerry-0 and skerry-2

	t.Run("an update cannot take a second pod", func(t *testing.T) {
		m.Await(t, "kubectl get pods -n skerry -o name -l skerry.dev/hold=all", "skerry-2")
		m.Await(t, "! kubectl delete pod -n skerry skerry-2 --dry-run=server "+
			"--as system:serviceaccount:kube-system:statefulset-controller 2>&1", "as soon as it can be spared")
	})
	t.Run("a scale-down names its obstacle", func(t *testing.T) {
		m.Run(t, scale+"2")
		const cause = "Node skerry-2 cannot leave the cluster: node skerry-1 does not respond"
		for place, text := range map[string]string{
			"status": m.Await(t, messages, cause),
			"event":  m.Await(t, "kubectl describe pod -n skerry skerry-2", cause),
			"log":    m.Await(t, "kubectl logs -n skerry skerry-2", cause),
		} {
			if _, rest, _ := strings.Cut(text, cause); !strings.Contains(rest, "sha256:") {
				t.Errorf("the %s names no blob:\n%s", place, text)
			}
		}
	})
	t.Run("a pod that is wanted again stops leaving", func(t *testing.T) {
		m.Run(t, scale+"3")
		m.Await(t, "kubectl get pod -n skerry skerry-2 -o jsonpath={.status.phase}", "Pending")
	})
	t.Run("the last pod reports that it has no leader", func(t *testing.T) {
		m.Await(t, health, "1 ready, True: NoQuorum")
		m.Await(t, messages, "2 of 3 nodes do not respond: skerry-")
		m.Await(t, "kubectl describe statefulset -n skerry skerry", "The registry has no leader")
	})
	t.Run("the status recovers with the pods", func(t *testing.T) {
		m.Run(t, "kubectl uncordon $(kubectl get nodes -o name)")
		r.AwaitNodes(t, 3)
		m.Await(t, health, "3 ready, False")
		if got, err := r.Pod(t, 2).TryPull(t.Context(), "team/app:2"); err != nil || got != pushed {
			t.Errorf("pulled %s (%v), want %s", got, err, pushed)
		}
	})
}

// mistypedTags starts pods with a tag that does not exist, after skerry trust and after skerry node-config.
func mistypedTags(t *testing.T, m *machine.Machine, r *machine.Registry) {
	t.Helper()
	notFound := func(pod string) {
		t.Helper()
		m.CreatePod(t, "team", pod, r.Host+"/team/app:"+pod)
		events := "kubectl get events -n team -o jsonpath='{.items[*].message}' --field-selector involvedObject.name=" + pod
		if got := m.Await(t, events, "Failed to pull"); !strings.Contains(got, pod+": not found") {
			t.Errorf("%s: %s", pod, got)
		}
	}
	r.Trust(t)
	notFound("after-trust")

	if files := m.Run(t, r.Exec(0, "node-config containerd")); strings.Contains(files, "skerry-nodes") {
		t.Errorf("machines cannot look up the names of pods:\n%s", files)
	}
	server := " --server https://" + r.Host
	m.Run(t, "skerry trust --yes --print"+server+" >ca.crt; skerry trust --remove"+server+"\n"+
		"SKERRY_PASSWORD="+machine.Password+" skerry node-config --install --ca ca.crt"+server+" containerd")
	notFound("after-node-config")
	m.CreatePod(t, "team", "app", r.Host+"/team/app:1")
	m.AwaitPod(t, "team", "app")
}
