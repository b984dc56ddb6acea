//go:build kubelet

package kubelet

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

// TestInstallersShareTheStatefulSet installs, upgrades and removes the registry with both versions of Helm and with
// kubectl apply --server-side, while the Config changes the pods and the registry answers for image streams.
func TestInstallersShareTheStatefulSet(t *testing.T) {
	t.Parallel()
	helm4 := os.Getenv("HELM4")
	if helm4 == "" {
		t.Fatal("HELM4 must be the path of Helm 4: run make kubelet")
	}
	i := installers{Machine: machine.Start(t), helm4: helm4}
	i.says(t, "helm version --short", "v3.")
	i.says(t, helm4+" version --short", "v4.")
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Helm installs by the manual", i.install},
		{"Helm 4 upgrades what an earlier version manages", i.upgradeEarlier},
		{"the notes warn of the volumes of an earlier registry", i.installAgain},
		{"an upgrade keeps what the Config sets", i.upgradeConfigured},
		{"the last change of the number of nodes counts", i.scaleInTurns},
		{"helm uninstall takes the image streams and the mirrors along", i.uninstall},
		{"kubectl applies on the server's side", i.applyServerSide},
		{"kubectl delete takes the image streams along", i.deleteManifests},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// installers has the steps of the story. Each step needs the steps before it.
type installers struct {
	*machine.Machine
	helm4 string // the path of the program; "helm" is Helm 3
}

func (i installers) install(t *testing.T) {
	commands := machine.Manual(t, "kubernetes-install.md", "helm install")
	i.says(t, i.withHelm4(strings.ReplaceAll(commands, "REGISTRY/skerry:1", machine.SkerryImage)), "user passwd admin")
	i.addImageStreams(t)
}

// upgradeEarlier uses a release whose pods never start, so that no registry releases a field. kubectl leaves the
// managed fields that version 1.0.0 and its chart leave.
func (i installers) upgradeEarlier(t *testing.T) {
	const set = " -n earlier statefulset/skerry "
	i.Run(t, i.earlier("install")+" --create-namespace --set replicas=1")
	i.Run(t, i.helm4+` get manifest earlier -n earlier | sed 's|skerry.dev/replicas: .*|skerry.dev/replicas: chart|' |
			kubectl apply --server-side --field-manager helm -f -
		kubectl patch`+set+`--field-manager skerry --type json --patch '[{"op": "add",
			"path": "/spec/template/spec/containers/0/resources", "value": {"requests": {"cpu": "20m"}}}]'
		echo '{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "skerry"}, "spec": {"replicas": 3,
			"template": {"spec": {"nodeSelector": {"machine": "other"}}}}}' |
			kubectl apply -n earlier --server-side --force-conflicts --field-manager skerry -f -`)
	i.says(t, i.earlier("upgrade")+" --set replicas=1", "keeps its current number, 3")
	i.says(t, "kubectl get"+set+"-o jsonpath='{.spec.replicas} {..resources.requests.cpu} {..nodeSelector.machine}'",
		"3 20m other")
}

func (i installers) installAgain(t *testing.T) {
	i.Await(t, "kubectl get -n earlier pvc/data-skerry-2", "")
	i.Run(t, i.helm4+" uninstall earlier -n earlier")
	notes := i.says(t, i.earlier("install"), "WARNING: the namespace earlier has the volumes of 3 nodes")
	if !strings.Contains(notes, "kubectl scale -n earlier statefulset/skerry --replicas 3") {
		t.Errorf("the notes have no remedy: %s", notes)
	}
	i.Run(t, i.helm4+" uninstall earlier -n earlier")
}

func (i installers) upgradeConfigured(t *testing.T) {
	i.configureResources(t)
	generation := i.Run(t, i.field("{.metadata.generation}"))
	for _, helm := range []string{i.helm4, "helm"} {
		i.Run(t, helm+" upgrade skerry packaging/helm -n skerry --reuse-values --set tolerations[0].key=chart")
		if now := i.Run(t, i.field("{.metadata.generation}")); now != generation {
			t.Errorf("%s has changed the pods: generation %s, was %s", helm, now, generation)
		}
		// The image streams are those of the registry, so the cluster is not OpenShift.
		i.Run(t, "kubectl get clusterrole system:image-puller skerry:triggers")
	}
}

func (i installers) scaleInTurns(t *testing.T) {
	// Without the flag, Helm 4 would apply on the client's side, as the last release did.
	upgrade := i.helm4 + " upgrade skerry packaging/helm -n skerry --server-side=true --reuse-values --set replicas="
	agreed := func(replicas int) {
		t.Helper()
		i.Await(t, i.field(`{.spec.replicas} {.metadata.annotations.skerry\.dev/agreed-replicas}`),
			fmt.Sprint(replicas, replicas))
		i.Await(t, "kubectl get "+installersConfig+" -o jsonpath={.spec.replicas}", fmt.Sprint(replicas))
	}
	i.Run(t, upgrade+"1")
	i.configure(t, `{"replicas": 2}`)
	agreed(2)
	i.says(t, upgrade+"1", "keeps its current number, 2")
	i.Run(t, "kubectl scale -n skerry statefulset/skerry --replicas 3")
	i.says(t, upgrade+"1", "keeps its current number, 3")
	agreed(3)
	// Version 1.0.0 was the only manager of the number. After a removal it also left a policy that deletes volumes.
	i.Run(t, `echo '{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "skerry"}, "spec": {
		"replicas": 3, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"},
		"template": {"spec": {"tolerations": [{"key": "config"}]}}}}' |
		kubectl apply -n skerry --server-side --force-conflicts --field-manager skerry -f -`)
	agreed(3)
	i.Await(t, i.field("{.spec.persistentVolumeClaimRetentionPolicy.whenScaled}"), "Retain")
	i.Await(t, upgrade+"4", "") // the registry releases the field just after it has changed the StatefulSet
	i.says(t, i.field("{.spec.replicas}"), "4")
}

func (i installers) uninstall(t *testing.T) {
	i.closeFallback(t)
	i.Run(t, i.withHelm4(machine.Manual(t, "kubernetes-install.md", "helm uninstall")))
	i.Await(t, "test ! -e "+closedHosts+" && ! grep node-sync /etc/hosts", "")
	// Kubernetes pauses the deletion of a namespace for minutes if it still has a pod.
	i.Run(t, `kubectl wait --for delete apiservice/v1.image.openshift.io --timeout 2m
		kubectl wait --for delete pods --all --all-namespaces --timeout 2m
		kubectl delete namespace skerry earlier --timeout 4m
		kubectl delete `+installersConfig)
}

func (i installers) applyServerSide(t *testing.T) {
	const apply = "kubectl apply --server-side -k packaging/kubernetes"
	i.Run(t, apply)
	i.addImageStreams(t)
	i.configureResources(t)
	i.Await(t, apply, "") // the registry releases the fields just after it has changed them
}

func (i installers) deleteManifests(t *testing.T) {
	i.Run(t, machine.Manual(t, "kubernetes-install.md", "kubectl delete -k"))
	i.Fail(t, "kubectl get apiservice/v1.image.openshift.io")
}

const installersConfig = "configs.imageregistry.operator.openshift.io/cluster"

// addImageStreams applies the manifests for image streams, and waits until the registry answers for them.
func (i installers) addImageStreams(t *testing.T) {
	t.Helper()
	i.Run(t, "kubectl apply -k packaging/kubernetes/imagestreams")
	i.Await(t, "kubectl get --raw /apis/image.openshift.io/v1/imagestreams", "ImageStreamList")
}

// configure patches the spec of the Config as soon as the registry has created it.
func (i installers) configure(t *testing.T, spec string) {
	t.Helper()
	i.Await(t, "kubectl patch "+installersConfig+` --type merge --patch '{"spec": `+spec+`}'`, "")
}

// configureResources sets fields in the Config that manifests set as well, and waits until the StatefulSet has them.
func (i installers) configureResources(t *testing.T) {
	t.Helper()
	i.configure(t, `{"resources": {"requests": {"cpu": "50m"}}, "tolerations": [{"key": "config"}],
		"topologySpreadConstraints": [{"maxSkew": 2, "topologyKey": "kubernetes.io/hostname",
		"whenUnsatisfiable": "ScheduleAnyway"}]}`)
	i.Await(t, i.field("{..resources.requests.cpu} {..maxSkew} {..tolerations[*].key}"), "50m 2 config")
}

// withHelm4 returns a script in which helm is Helm 4.
func (i installers) withHelm4(script string) string {
	return "PATH=" + filepath.Dir(i.helm4) + ":$PATH\n" + script
}

// earlier returns a command of Helm 4 for a release whose pods no machine can run.
func (i installers) earlier(verb string) string {
	return i.helm4 + " " + verb + " earlier packaging/helm -n earlier --set roles=false,nodeSelector.machine=none"
}

// field returns a command that prints fields of the StatefulSet.
func (installers) field(template string) string {
	return "kubectl get -n skerry statefulset/skerry -o jsonpath='" + template + "'"
}

// says runs a script once, and returns its output, which must contain want.
func (i installers) says(t *testing.T, script, want string) string {
	t.Helper()
	out := i.Run(t, script)
	if !strings.Contains(out, want) {
		t.Fatalf("%s: the output lacks %q:\n%s", script, want, out)
	}
	return out
}
