//go:build kube

package kube

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// configured is a registry that the Config of a plain Kubernetes cluster configures. Its namespace is skerry.
type configured struct {
	*site
	rounds int
}

// says runs a command, and checks its exit code and a part of its output.
func (f *configured) says(command string, code int, want string) {
	f.t.Helper()
	out, got := f.Run(append(strings.Fields(command), "--data", f.Options.Data)...)
	if got != code || !strings.Contains(out, want) {
		f.t.Fatalf("skerry %s: exit code %d, want %d and %q:\n%s", command, got, code, want, out)
	}
}

// shows starts a round of the leader, and waits until the output of a command has a text.
func (f *configured) shows(command, want string) {
	f.t.Helper()
	f.rounds++
	objects{f.t, f.plane}.set(configKind, fmt.Sprintf(`{"spec": {"httpSecret": "round-%d"}}`, f.rounds))
	eventually(f.t, func() error {
		if out, _ := f.Run(append(strings.Fields(command), "--data", f.Options.Data)...); !strings.Contains(out, want) {
			return fmt.Errorf("skerry %s lacks %q:\n%s", command, want, out)
		}
		return nil
	})
}

func (f *configured) kubectl(command string) {
	f.t.Helper()
	f.plane.Kubectl(strings.Fields(command)...)
}

func TestSecretsAndConfigMapsOfPlainKubernetes(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	file := kubeconfig(t, p)
	p.CRDs("configs.imageregistry.operator.openshift.io")
	p.Kubectl("apply", "--filename", filepath.Join(skerry.ModuleRoot(t), "packaging", "kubernetes", "operator.yaml"))
	f := &configured{site: newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", file}})}
	objects{t, p}.condition(configKind, "Available", "True", "Ready")
	f.changesOwner()
	f.policyOutOfReach()
	f.readsNothingElse()
}

const createWebhook = "webhook create ci --replace --url https://127.0.0.1:1 --secret-name "

func (f *configured) changesOwner() {
	const reveal = "get secret/key --show-secrets -o yaml"
	f.says(createWebhook+"key", 0, "kubectl --namespace skerry")
	f.says("secret create generic key --from-literal secret=own", 0, "created")
	f.shows("status", "secret/key: stored in the registry")

	f.kubectl("-n skerry create secret generic key --from-literal secret=one")
	f.says("secret create generic key --from-literal secret=own --replace", 1, "edit secrets key --namespace skerry")
	f.shows("status", "from the cluster, skerry/key, which wins")
	f.says(reveal, 0, "b25l")
	f.says("delete secret/key", 1, "kubectl delete secrets key --namespace skerry")
	f.kubectl(`-n skerry patch secret key --patch {"stringData":{"secret":"two"}}`)
	f.shows(reveal, "dHdv")

	f.kubectl("-n skerry delete secret key")
	f.shows("status -o json", "ClusterObjectDeleted")
	f.says(reveal, 0, "dHdv")
	f.says("delete secret/key", 0, "deleted")
	f.shows("status", "there is no Secret key")
}

// policyOutOfReach puts the image policy where the registry may not read it, and then changes the permissions.
func (f *configured) policyOutOfReach() {
	const create = `create configmap image-policy --from-literal policy.json={"default":[{"type":"%s"}]} -n %s`
	const policy = "get configmap/image-policy -o yaml"
	if out, _ := f.Run("status", "--data", f.Options.Data); strings.Contains(out, "openshift-config") {
		f.t.Errorf("the status names a namespace that does not exist:\n%s", out)
	}
	f.kubectl("create namespace openshift-config")
	f.kubectl(fmt.Sprintf(create, "reject", "openshift-config"))
	f.shows("status -o json", "may not read from the namespace openshift-config; move its objects to the namespace skerry")

	f.kubectl(fmt.Sprintf(create, "insecureAcceptAnything", "skerry"))
	f.shows(policy, "insecureAcceptAnything")
	f.shows("status", "configmap/image-policy: cannot be read")
	f.kubectl("create clusterrole reader --verb get --resource secrets,configmaps")
	f.kubectl("-n openshift-config create rolebinding reader --clusterrole reader --serviceaccount skerry:skerry")
	f.shows(policy, "reject")

	f.kubectl("-n openshift-config delete rolebinding reader")
	f.shows("status", "configmap/image-policy: cannot be read")
	f.says(policy, 0, "reject")
}

// readsNothingElse checks the limits of references, although the registry may read all Secrets.
func (f *configured) readsNothingElse() {
	f.kubectl("create clusterrolebinding reader --clusterrole reader --serviceaccount skerry:skerry")
	f.kubectl("create namespace openshift-image-registry")
	f.kubectl("-n openshift-image-registry create secret generic foreign --from-literal secret=one")
	f.kubectl("-n skerry create secret generic unnamed --from-literal secret=one")
	f.says("ldap create unnamed --url ldaps://corp.example --bind-dn cn=a --bind-password-file "+f.CA, 1,
		"has skerry/unnamed, which would replace secret/unnamed")
	f.says(createWebhook+"foreign", 0, "there is no Secret foreign")
	f.says(createWebhook+"skerry", 0, "the token of a service account")

	const apply = "/apis/skerry.dev/v1/objects/apply"
	token := f.account("owner")
	f.bind("owner", "cluster-admin") // of its own namespace
	if status, body := f.ask(http.MethodPost, apply, token); status != http.StatusForbidden {
		f.t.Errorf("the owner of a namespace applies an object: %d %s", status, body)
	}
	f.shows("status", "configmap/image-policy: from the cluster")
	for _, name := range []string{"foreign", "unnamed", "skerry"} {
		f.says("get secret/"+name, 1, "there is no secret/"+name)
	}
}
