//go:build kubelet

package kubelet

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

const workloadsPage = "kubernetes.md"

// runs waits until a pod of the namespace team runs an image of the registry.
func (i installation) runs(t *testing.T, pod, image string) {
	t.Helper()
	i.CreatePod(t, "team", pod, i.registry.Host+"/"+image)
	i.AwaitPod(t, "team", pod)
	i.Run(t, "kubectl delete --wait=false -n team pod/"+pod)
}

// refused waits until the registry refuses the image team/app:1 to a new pod.
func (i installation) refused(t *testing.T, namespace, pod, reason string) {
	t.Helper()
	i.CreatePod(t, namespace, pod, i.registry.Host+"/team/app:1")
	i.Await(t, fmt.Sprintf("kubectl events -n %s --for pod/%s", namespace, pod), reason)
	i.Run(t, fmt.Sprintf("kubectl delete --wait=false -n %s pod/%s", namespace, pod))
}

// anonymousPulls removes the secret with which the pod of connectedByDaemonSet has pulled.
func (i installation) anonymousPulls(t *testing.T) {
	i.Run(t, "kubectl delete -n team secret/pull")
	i.refused(t, "team", "anonymous", "401 Unauthorized")
}

func (i installation) accountPulls(t *testing.T) {
	host := i.registry.Host
	i.writeCA(t)
	i.Run(t, "kubectl create serviceaccount -n team ci\n"+
		strings.NewReplacer("podman login", "skopeo login --cert-dir certs", "registry.example:5000", host).
			Replace(machine.Manual(t, workloadsPage, "create rolebinding pull")))
	i.Await(t, fmt.Sprintf(`skopeo --insecure-policy copy --src-cert-dir certs --dest-cert-dir certs \
		docker://%s/team/app:1 docker://%[1]s/team/copy:1`, host), "")
	i.Run(t, `kubectl create secret docker-registry pull -n team --docker-server `+host+` \
		--docker-username default --docker-password "$(kubectl create token default -n team)"`)
	i.runs(t, "account", "team/copy:1")
	i.Run(t, "kubectl delete -n team secret/pull")
}

// writeCA writes the CA from the ConfigMap for pods into the directory certs.
func (i installation) writeCA(t *testing.T) {
	t.Helper()
	i.Await(t, `mkdir -p certs
		kubectl get -n skerry configmap/image-registry-ca -o jsonpath='{.data.ca\.crt}' | tee certs/ca.crt`, "CERTIFICATE")
}

// providerPulls needs the role bindings of accountPulls.
func (i installation) providerPulls(t *testing.T) {
	i.Run(t, machine.Manual(t, workloadsPage, "ln -s /usr/bin/skerry"))
	flags := strings.Fields(machine.Manual(t, workloadsPage, "--image-credential-provider-config"))
	i.Run(t, fmt.Sprintf(`sed -i s/registry.example:5000/%s/ /etc/kubernetes/credential-provider.yaml
		echo 'KUBELET_EXTRA_ARGS="%s"' >/etc/default/kubelet
		kubectl create namespace others`, i.registry.Host, strings.Join(flags, " ")))
	i.Stop(t, machine.Kubelet)
	i.Start(t, machine.Kubelet)
	i.runs(t, "provider", "team/app:1")
	i.refused(t, "others", "stranger", "403 Forbidden")
}

// absentImages needs the credential provider. The earlier pods and pushes must have left the list empty.
func (i installation) absentImages(t *testing.T) {
	list := i.registry.Exec(0, "ready --requested")
	i.Run(t, list)

	i.CreatePod(t, "team", "absent", i.registry.Host+"/team/sidecar:3")
	listed := i.Await(t, list+" || true", "/team/sidecar:3")
	if strings.Count(listed, "/team/") != 1 || !strings.Contains(listed, "system:serviceaccount:team:default") {
		t.Errorf("the list is not one line with the pod's account:\n%s", listed)
	}

	i.registry.Push(t, "team/sidecar:3")
	i.Run(t, list)
	i.AwaitPod(t, "team", "absent")
	i.Run(t, "kubectl delete --wait=false -n team pod/absent")
}

// triggers needs the credential provider.
func (i installation) triggers(t *testing.T) {
	i.registry.Push(t, "team/web:prod")
	i.Apply(t, `apiVersion: apps/v1
kind: Deployment
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: app, image: "`+i.registry.Host+`/team/web:prod"}]}
`+machine.Manual(t, workloadsPage, "image.openshift.io/triggers")+`
  name: web
  namespace: team`)
	i.Run(t, "kubectl rollout status -n team deployment/web --timeout 4m")
	want := i.registry.Host + "/team/web@" + i.registry.Push(t, "team/web:prod").String()
	i.Await(t, `kubectl get pods -n team -l app=web \
		-o jsonpath='{.items[*].status.containerStatuses[?(@.ready==true)].imageID}'`, want)
	i.Run(t, "kubectl delete --wait=false -n team deployment/web")
}
