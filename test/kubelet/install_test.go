//go:build kubelet

package kubelet

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

const installPage = "kubernetes-install.md"

// An installation is a registry in a cluster.
type installation struct {
	*machine.Machine
	registry *machine.Registry
}

// TestInstallByTheManual runs the commands of the manual as a new user does, each straight after the one before.
func TestInstallByTheManual(t *testing.T) {
	t.Parallel()
	m := machine.Start(t)
	m.Run(t, "kubectl label node node1 topology.kubernetes.io/zone=west node-role.kubernetes.io/worker=")
	m.Run(t, machine.Manual(t, installPage, "kubectl apply -k packaging/kubernetes"))
	shown, err := m.Terminal(t, machine.Manual(t, installPage, "user passwd admin"))
	if err != nil || !strings.Contains(shown, "New password for admin (it will not be shown again)") {
		t.Fatalf("step 3 straight after step 2: %v\n%s", err, shown)
	}
	i := installation{m, m.Connect(t, "skerry", "skerry")}
	i.trust(t)
	i.registry.Admit(t, "team")
	i.registry.Push(t, "team/app:1")

	t.Run("the pod is restricted", i.restricted)
	t.Run("the Config describes the pods", i.described)
	t.Run("the DaemonSet connects the machine", i.connectedByDaemonSet)
	t.Run("pods cannot pull without credentials", i.anonymousPulls)
	t.Run("service accounts push and pull by their roles", i.accountPulls)
	t.Run("pods pull without secrets", i.providerPulls)
	t.Run("the absent image of a pod is listed", i.absentImages)
	t.Run("a Deployment follows a tag", i.triggers)
	t.Run("clients come through Traefik", i.traefik)
	t.Run("the pod is ready while it serves pulls", i.probes)
	i.allowed(t)

	m.Run(t, machine.Manual(t, installPage, "kubectl delete -k"))
	t.Run("in the place of the registry of OpenShift", func(t *testing.T) { inOpenShift(t, m) })
}

// trust connects the machine to the registry, with both of the manual's ways to the fingerprint.
func (i installation) trust(t *testing.T) {
	out := i.Run(t, machine.Manual(t, installPage, "prints ADDRESS"))
	address := regexp.MustCompile(`^[0-9.]+`).FindString(out)
	fingerprint := regexp.MustCompile(`sha256:[0-9a-f]{64}`).FindString(out)
	if address == "" || fingerprint == "" {
		t.Fatalf("the manual's commands print no address or no fingerprint:\n%s", out)
	}
	for _, fingerprint := range []string{fingerprint, i.Run(t, machine.Manual(t, installPage, "openssl x509"))} {
		i.Run(t, strings.NewReplacer("ADDRESS", address, "FINGERPRINT", fingerprint).
			Replace(machine.Manual(t, installPage, "--fingerprint FINGERPRINT")))
	}
}

// container returns a script that sets $task to the container of the first pod.
func (i installation) container() string {
	return `task=$(kubectl get pod -n skerry skerry-0 -o jsonpath='{.status.containerStatuses[0].containerID}')
		task=${task#containerd://}
	`
}

func (i installation) restricted(t *testing.T) {
	if out := i.Fail(t, "kubectl run -n skerry plain --image any"); !strings.Contains(out, `PodSecurity "restricted`) {
		t.Errorf("the namespace does not refuse an unrestricted pod: %s", out)
	}
	process := i.Run(t, i.container()+`pid=$(ctr --namespace k8s.io tasks list | awk "/^$task/ {print \$2}")
		cat /proc/$pid/status /proc/$pid/mounts`)
	for _, want := range []string{
		"Uid:\t65532", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2", "overlay / overlay ro,",
	} {
		if !strings.Contains(process, want) {
			t.Errorf("the process lacks %q:\n%s", want, process)
		}
	}
}

func (i installation) described(t *testing.T) {
	i.condition(t, "Available", "True Ready")
	i.field(t, configObject, ".spec.replicas", "1")
	i.field(t, configObject, ".status.generations[0].resource", "statefulsets")
	if n := i.Run(t, "kubectl get -n skerry controllerrevisions -o name | wc -l"); n != "1" {
		t.Errorf("the operator has changed the pods of a new installation: %s revisions", n)
	}
	i.Await(t, i.registry.Exec(0, "cluster members"), "west")
}

func (i installation) probes(t *testing.T) {
	pod := i.registry.Pod(t, 0)
	i.Run(t, machine.Manual(t, installPage, `"readOnly": true`))
	machine.Await(t, "the pod takes no pushes", func() error {
		_, err := pod.Do(t.Context(), http.MethodGet, "/readyz/writes", nil)
		if answer := new(machine.StatusError); !errors.As(err, &answer) {
			return fmt.Errorf("/readyz/writes: %w", err)
		}
		return nil
	})
	// The stopped process fails its probes. If it is ready afterwards, then readOnly does not fail them.
	i.Run(t, i.container()+`ctr --namespace k8s.io tasks kill --signal STOP $task
		kubectl wait -n skerry pod/skerry-0 --for condition=Ready=False --timeout 2m
		ctr --namespace k8s.io tasks kill --signal CONT $task`)
	i.AwaitPod(t, "skerry", "skerry-0")
	machine.Await(t, "the Service serves pulls", func() error {
		_, err := i.registry.TryPull(t.Context(), "team/app:1")
		return err
	})
	i.field(t, "pod/skerry-0", ".status.containerStatuses[0].restartCount", "0")
}

// allowed fails the test if the API server has refused a request of a pod. The manifests must have all permissions.
func (i installation) allowed(t *testing.T) {
	t.Helper()
	logs := i.Logs(t, i.registry.Namespace, i.registry.Name+"-*")
	if !strings.Contains(logs, "serving") {
		t.Errorf("the logs of the pods are missing: %q", logs)
	}
	for line := range strings.Lines(logs) {
		if strings.Contains(line, "is forbidden") {
			t.Errorf("a pod lacks a permission: %s", line)
			return
		}
	}
}

const configObject = "configs.imageregistry.operator.openshift.io/cluster"

// configure merges fields into the spec of the Config.
func (i installation) configure(t *testing.T, spec string) {
	t.Helper()
	i.Run(t, fmt.Sprintf(`kubectl patch %s --type merge --patch '{"spec": %s}'`, configObject, spec))
}

// field waits until a field of an object begins with want. If want is empty, the field must be empty or absent.
func (i installation) field(t *testing.T, object, path, want string) {
	t.Helper()
	machine.Await(t, fmt.Sprintf("%s of %s is %q", path, object, want), func() error {
		got, err := i.Try(fmt.Sprintf("kubectl get -n %s %s --ignore-not-found -o jsonpath='{%s}'",
			i.registry.Namespace, object, path))
		if err == nil && (!strings.HasPrefix(got, want) || want == "" && got != "") {
			err = fmt.Errorf("it is %q", got)
		}
		return err
	})
}

// condition waits until a condition of the Config has a status and a reason, such as "True Ready".
func (i installation) condition(t *testing.T, kind, want string) {
	t.Helper()
	i.field(t, configObject, fmt.Sprintf(`range .status.conditions[?(@.type==%q)]}{.status} {.reason}{end`, kind), want)
}
