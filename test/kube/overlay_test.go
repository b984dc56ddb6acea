//go:build kube

package kube

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// inOverlay decodes the object of a kind in a file of packaging/openshift.
func inOverlay(t *testing.T, file, kind string, object any) {
	t.Helper()
	b, err := os.ReadFile("../../packaging/openshift/" + file)
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(b), "\n---\n") {
		if strings.Contains(document, "\nkind: "+kind+"\n") {
			if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("%s has no %s", file, kind)
}

// From OpenShift 4.22 on, the namespace of the registry denies all traffic that no policy allows.
func TestPrunerOfOpenShiftMayReachTheAPIServer(t *testing.T) {
	var job batchv1.CronJob
	var policy networkingv1.NetworkPolicy
	inOverlay(t, "override/pruner.yaml", "CronJob", &job)
	inOverlay(t, "override/pruner.yaml", "NetworkPolicy", &policy)
	pod, selector := job.Spec.JobTemplate.Spec.Template.Labels, policy.Spec.PodSelector.MatchLabels
	if pod["app"] != "image-pruner" || len(selector) != 1 || selector["app"] != pod["app"] ||
		policy.Namespace != job.Namespace {
		t.Errorf("the pods in %s have %v, and the policy in %s is for %v", job.Namespace, pod, policy.Namespace, selector)
	}
	anywhere := func(r networkingv1.NetworkPolicyEgressRule) bool { return len(r.To) == 0 && len(r.Ports) == 0 }
	if !slices.Contains(policy.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) ||
		!slices.ContainsFunc(policy.Spec.Egress, anywhere) {
		t.Errorf("the policy does not let the pods out: %+v", policy.Spec)
	}
}

// The path stands in installer-cloud-credentials, and the clouds trust the audience.
func TestPodsInOpenShiftHaveTheTokenOfTheirWorkloadIdentity(t *testing.T) {
	var set appsv1.StatefulSet
	inOverlay(t, "registry/statefulset.yaml", "StatefulSet", &set)
	pod := set.Spec.Template.Spec
	audiences := map[string]string{} // by the path of the token
	for _, m := range pod.Containers[0].VolumeMounts {
		i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.Projected != nil })
		if i >= 0 {
			token := pod.Volumes[i].Projected.Sources[0].ServiceAccountToken
			audiences[m.MountPath+"/"+token.Path] = token.Audience
		}
	}
	if audiences["/var/run/secrets/openshift/serviceaccount/token"] != "openshift" {
		t.Errorf("the pods have the tokens %v", audiences)
	}
}

// manualKustomization returns the kustomization.yaml of openshift.md: the code block that starts with its resources.
func manualKustomization(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../appliance/doc/openshift.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile(`\n\n( +)resources: \[PATH/packaging/openshift\].*\n(?:.+\n)*`).FindSubmatch(page)
	if block == nil {
		t.Fatal("openshift.md has no code block that starts with resources: [PATH/packaging/openshift]")
	}
	return strings.ReplaceAll(string(block[0]), "\n"+string(block[1]), "\n")
}

// buildOverlay builds a user's kustomization with oc. PATH stands for the source tree.
func buildOverlay(t *testing.T, kustomization string) (output string, err error) {
	t.Helper()
	dir := t.TempDir()
	root, err := filepath.Abs("../..")
	if err == nil {
		root, err = filepath.Rel(dir, root)
	}
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "skerry.yaml"), "log-level: debug\n", 0o600)
	write(t, filepath.Join(dir, "kustomization.yaml"), strings.ReplaceAll(kustomization, "PATH", root), 0o600)
	out, err := exec.CommandContext(t.Context(), "oc", "kustomize", dir).CombinedOutput()
	return string(out), err
}

func TestTheManualsKustomizationForOpenShiftBuilds(t *testing.T) {
	t.Parallel()
	documents, err := buildOverlay(t, manualKustomization(t))
	if err != nil {
		t.Fatalf("%v: %s", err, documents)
	}
	for _, want := range []string{
		"image: REGISTRY/skerry:1", "imagePullPolicy: IfNotPresent", "log-level: debug", "storage: 500Gi",
	} {
		if !strings.Contains(documents, want) {
			t.Errorf("the manifests lack %q", want)
		}
	}
	var elsewhere []string
	for document := range strings.SplitSeq(documents, "\n---\n") {
		var o metav1.PartialObjectMetadata
		if err := yaml.Unmarshal([]byte(document), &o); err != nil {
			t.Fatal(err)
		}
		if o.Namespace != "" && o.Namespace != "openshift-image-registry" {
			elsewhere = append(elsewhere, o.Kind+" "+o.Namespace)
		}
	}
	slices.Sort(elsewhere)
	if want := []string{
		"Role openshift-config", "Role openshift-config-managed",
		"RoleBinding openshift-config", "RoleBinding openshift-config-managed",
	}; !slices.Equal(elsewhere, want) {
		t.Errorf("outside the registry's namespace: %q, want %q", elsewhere, want)
	}
}

// With distinct names the Roles would build, and the registry would lose its access to the cluster's pull secret.
func TestANamespaceFieldCannotMisplaceTheRolesForOpenShift(t *testing.T) {
	t.Parallel()
	out, err := buildOverlay(t, "resources: [PATH/packaging/openshift]\nnamespace: openshift-image-registry\n")
	if err == nil || !strings.Contains(out, "ID conflict") {
		t.Errorf("got %v, want an ID conflict: %.200s", err, out)
	}
}
