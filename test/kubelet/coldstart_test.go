//go:build kubelet

package kubelet

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/kubelet/machine"
)

// A coldSite is a registry of three pods, with images whose blobs are on two of them.
type coldSite struct {
	m      *machine.Machine
	r      *machine.Registry
	images map[string]digest.Digest
}

func TestPodsFindEachOtherAgain(t *testing.T) {
	t.Parallel()
	s := &coldSite{m: machine.Start(t), images: map[string]digest.Digest{}}
	for _, story := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"installation without DNS", s.installWithoutDNS},
		{"cold start without DNS", s.coldStart},
		{"installation on the claims of three nodes", s.installOnClaims},
		{"installation on volumes of other pods", s.installOnOtherVolumes},
	} {
		if !t.Run(story.name, story.run) {
			return
		}
	}
}

func (s *coldSite) installWithoutDNS(t *testing.T) {
	s.m.Stop(t, machine.DNS)
	s.r = s.m.Install(t, 3)
	s.r.Trust(t)
	s.r.Admit(t, "team")
	for i := range 6 {
		name := fmt.Sprint("team/app:", i)
		s.images[name] = s.r.Push(t, name)
	}
	s.m.Await(t, s.r.Exec(0, "cluster members")+" | grep -cE 'leader|voter'", "3")
}

func (s *coldSite) coldStart(t *testing.T) {
	const silence = "INPUT --protocol udp --dport 53 --jump DROP" // worse than a refusal, because each lookup waits
	before := s.r.Pod(t, 0).IP
	s.m.PowerOff(t)
	s.m.Run(t, "iptables --insert "+silence)
	s.m.CreatePod(t, "team", "app", s.r.Host+"/team/app:0")
	s.m.PowerOn(t)
	s.m.AwaitPod(t, "team", "app")
	s.works(t, "cold")
	if s.r.Pod(t, 0).IP == before {
		t.Errorf("skerry-0 has its former address %s", before)
	}
	s.m.Await(t, s.status(), "DNS does not respond")
	s.m.Await(t, "kubectl logs -n skerry skerry-0", "DNS does not respond")
	const degraded = "kubectl get configs.imageregistry.operator.openshift.io cluster " +
		`-o jsonpath='{.status.conditions[?(@.type=="Degraded")]}'`
	s.m.Await(t, degraded, "DNS does not respond")

	s.m.Run(t, "iptables --delete "+silence)
	s.m.Start(t, machine.DNS)
	s.m.Await(t, "kubectl logs -n skerry skerry-0", "DNS responds again")
}

func (s *coldSite) installOnClaims(t *testing.T) {
	s.uninstall(t)
	s.m.Run(t, "kubectl apply -k packaging/kubernetes")
	s.works(t, "claims")
}

// installOnOtherVolumes gives each pod the volume of the pod before it, as new claims may do.
func (s *coldSite) installOnOtherVolumes(t *testing.T) {
	s.uninstall(t)
	s.m.Run(t, `for n in 0 1 2; do
			volumes[n]=$(kubectl get pvc -n skerry data-skerry-$n -o jsonpath={.spec.volumeName})
		done
		kubectl delete pvc -n skerry --all --timeout 4m
		for n in 0 1 2; do
			kubectl patch pv ${volumes[n]} --type merge --patch \
				'{"spec": {"claimRef": {"name": "data-skerry-'$(((n + 1) % 3))'", "uid": null, "resourceVersion": null}}}'
		done
		kubectl apply -k packaging/kubernetes`)
	const scale = "kubectl scale -n skerry statefulset/skerry --replicas 3"
	s.m.AwaitPod(t, "skerry", "skerry-0")
	s.m.Await(t, s.status(), "this pod has the volume of skerry-2. The StatefulSet has too few pods: run "+scale)
	s.m.Await(t, "kubectl logs -n skerry skerry-0", "cannot start the other pods")
	s.m.Run(t, scale)
	s.works(t, "volumes")
	machine.Await(t, "the nodes have the names and addresses of their pods", func() error {
		out, err := s.m.Try(s.r.Exec(0, "cluster members --output json"))
		var members []struct{ Name, Server, Address string }
		if err != nil || json.Unmarshal([]byte(out), &members) != nil || len(members) != 3 {
			return fmt.Errorf("members %s: %w", out, err)
		}
		for _, n := range members {
			if strings.HasPrefix(n.Server, n.Name) || n.Address != n.Name+".skerry-nodes:5000" {
				return fmt.Errorf("members %s", out)
			}
		}
		return nil
	})
}

// uninstall deletes the StatefulSet and keeps its claims, as helm uninstall does.
func (s *coldSite) uninstall(t *testing.T) {
	t.Helper()
	s.m.Run(t, "kubectl delete statefulset -n skerry skerry --cascade=foreground --timeout 4m")
}

// status returns a script that prints the status of skerry-0 in one line, whatever its exit code is.
func (s *coldSite) status() string {
	return "{ " + s.r.Exec(0, "status") + " || true; } | tr -s ' \n' ' '"
}

// works waits until the registry takes a push, and each of the three pods serves all images.
func (s *coldSite) works(t *testing.T, tag string) {
	t.Helper()
	s.r.AwaitNodes(t, 3)
	s.images["team/app:"+tag] = s.r.Push(t, "team/app:"+tag)
	for ordinal := range 3 {
		pod := s.r.Pod(t, ordinal)
		for name, want := range s.images {
			machine.Await(t, fmt.Sprintf("pod %d serves %s", ordinal, name), func() error {
				got, err := pod.TryPull(t.Context(), name)
				if err == nil && got != want {
					t.Fatalf("pod %d serves %s as %s, want %s", ordinal, name, got, want)
				}
				return err
			})
		}
	}
}
