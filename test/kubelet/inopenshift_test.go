//go:build kubelet

package kubelet

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/kubelet/machine"
)

const (
	openshiftHost  = "image-registry.openshift-image-registry.svc"
	imageObject    = "images.config.openshift.io/cluster"
	openshiftSet   = "statefulset/image-registry"
	openshiftRoute = "routes.route.openshift.io/default-route"
)

// inOpenShift installs packaging/openshift on bare metal, where OpenShift's own operator has removed its registry and
// was then stopped. The cluster is not OpenShift: it has OpenShift's objects, and a stand-in for its API for images.
func inOpenShift(t *testing.T, m *machine.Machine) {
	resembleOpenShift(t, m)
	if strings.Contains(m.Run(t, "kubectl kustomize packaging/openshift"), "runAsUser") {
		t.Error("the manifests name a user, which OpenShift refuses")
	}
	// OpenShift gives the pods a user that no image knows (restricted-v2). Here a patch does that.
	m.Run(t, `kubectl patch `+configObject+` --type merge --patch '{"spec": {"managementState": "Managed"}}'
		mkdir openshift
		cat >openshift/kustomization.yaml <<-END
			resources: [../packaging/openshift]
			components: [../packaging/openshift/override]
			patches:
			  - target: {kind: StatefulSet}
			    patch: |-
			      - {op: add, path: /spec/template/spec/securityContext/runAsUser, value: 1000650000}
			      - {op: add, path: /spec/template/spec/securityContext/runAsGroup, value: 0}
			      - {op: add, path: /spec/template/spec/securityContext/fsGroup, value: 1000650000}
		END
		kubectl apply --validate=strict -k openshift`)
	// The defaults of the Config replace the first pod.
	m.Await(t, "kubectl get -n openshift-image-registry pod/image-registry-0 -o jsonpath="+
		"'{.spec.topologySpreadConstraints[0].matchLabelKeys[0]}'", "controller-revision-hash")
	ca := filepath.Join(m.Home, "tls.crt")
	i := installation{m, m.ConnectWithCA(t, "openshift-image-registry", "image-registry", ca)}
	defer i.allowed(t)

	i.registry.Push(t, "team/app:1")
	i.Await(t, "kubectl get -n team imagestream/app -o jsonpath='{.status.tags[0].items[0].dockerImageReference}'",
		i.registry.Host+"/team/app@sha256:")
	i.field(t, imageObject, ".status.internalRegistryHostname", i.registry.Host)
	i.field(t, "clusteroperator/image-registry", `.status.conditions[?(@.type=="Available")].status`, "True")
	t.Run("Prometheus reads the metrics", i.prometheus)
	t.Run("routes come and go", i.routes)
	t.Run("the Config sets and removes the pods", i.ruled)
}

// kubectlOn returns a function that runs kubectl on a machine. It does not quote the arguments.
func kubectlOn(m *machine.Machine) func(args ...string) (string, error) {
	return func(args ...string) (string, error) { return m.Try("kubectl " + strings.Join(args, " ")) }
}

// resembleOpenShift creates the objects that OpenShift has when its own operator is switched off.
func resembleOpenShift(t *testing.T, m *machine.Machine) {
	apply := plane.Definitions(t, "configs.imageregistry.operator.openshift.io",
		"imagepruners.imageregistry.operator.openshift.io", "routes.route.openshift.io", "images.config.openshift.io",
		"clusteroperators.config.openshift.io", "clusterversions.config.openshift.io", "proxies.config.openshift.io",
		"infrastructures.config.openshift.io", "apiservers.config.openshift.io", "imagedigestmirrorsets.config.openshift.io",
		"imagetagmirrorsets.config.openshift.io")
	m.Serve(t, "images", `cd /etc/kubernetes/pki
		exec images -listen 127.0.0.1:9443 -kubeconfig $KUBECONFIG -cert apiserver.crt -key apiserver.key \
			-proxy-ca front-proxy-ca.crt -proxy-name front-proxy-client -internal-registry `+openshiftHost+`:5000`)
	m.Run(t, "kubectl "+strings.Join(apply, " "))
	plane.AwaitDefinitions(t, kubectlOn(m))
	m.Run(t, fmt.Sprintf(`for name in openshift-image-registry openshift-config openshift-config-managed; do
			kubectl create namespace $name
		done
		kubectl label namespace openshift-image-registry pod-security.kubernetes.io/enforce=restricted
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt \
			-subj /CN=service -addext subjectAltName=DNS:%s,DNS:%[1]s.cluster.local
		kubectl create secret tls image-registry-tls -n openshift-image-registry --cert tls.crt --key tls.key`,
		openshiftHost))
	m.Apply(t, plane.ImagesAPI("9443")+`
---
apiVersion: imageregistry.operator.openshift.io/v1
kind: Config
metadata: {name: cluster}
spec: {managementState: Removed, replicas: 1}
---
apiVersion: config.openshift.io/v1
kind: ClusterVersion
metadata: {name: version}
spec: {clusterID: 3e4b8a0c-8a4f-4a51-9d0a-6f4b8e1c2d3f}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: node-ca, namespace: openshift-image-registry}
spec:
  selector: {matchLabels: {name: node-ca}}
  template:
    metadata: {labels: {name: node-ca}}
    spec:
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: node-ca
          image: localhost/pause:1
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}`)
	m.Run(t, `kubectl patch clusterversion/version --subresource status --type merge --patch '{"status": {
		"desired": {"version": "4.20.1", "image": "release"}, "observedGeneration": 1, "versionHash": "hash",
		"availableUpdates": []}}'`)
	m.Await(t, "kubectl get --raw /apis/image.openshift.io/v1/imagestreams", "")
}

// prometheus reads the metrics at the path and with the role that OpenShift's Prometheus has.
func (i installation) prometheus(t *testing.T) {
	i.Apply(t, `{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
		"metadata": {"name": "registry-monitoring"},
		"rules": [{"apiGroups": ["image.openshift.io"], "resources": ["registry/metrics"], "verbs": ["get"]}]}`)
	token := i.Run(t, `kubectl create serviceaccount -n team prometheus >&2
		kubectl create clusterrolebinding monitoring --clusterrole registry-monitoring --serviceaccount team:prometheus >&2
		kubectl create token -n team prometheus`)
	machine.Await(t, "the metrics are served", func() error {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
			"https://"+i.registry.Host+"/extensions/v2/metrics", nil)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+token)
		resp, err := i.registry.Client().Do(r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err == nil && !strings.Contains(string(body), "skerry_health_ready") {
			err = fmt.Errorf("%s: %.200s", resp.Status, body)
		}
		return err
	})
}

func (i installation) routes(t *testing.T) {
	const here = " -n openshift-image-registry "
	i.configure(t, `{"defaultRoute": true}`)
	i.field(t, openshiftRoute, ".spec.tls.termination} {.spec.to.name", "reencrypt image-registry")
	i.field(t, "configmap/image-registry-certificates", ".metadata.name", "image-registry-certificates")
	i.Run(t, "kubectl patch"+here+openshiftRoute+` --type merge --subresource status --patch '{"status": {"ingress": [{
		"host": "registry.apps", "routerName": "r",
		"conditions": [{"type": "Admitted", "status": "False", "reason": "Taken", "message": "taken"}]}]}}'`)
	i.field(t, imageObject, ".status.externalRegistryHostnames[0]", "registry.apps")
	i.condition(t, "Degraded", "True RouteDegraded")

	service := i.Run(t, "kubectl get"+here+"service/image-registry -o json")
	i.Run(t, "kubectl delete"+here+"service/image-registry")
	i.field(t, imageObject, ".status.internalRegistryHostname", "")
	i.Run(t, "kubectl get"+here+openshiftRoute) // the route outlives its Service
	i.Apply(t, service)
	i.field(t, imageObject, ".status.internalRegistryHostname", i.registry.Host)

	i.configure(t, `{"managementState": "Unmanaged", "defaultRoute": false}`)
	i.condition(t, "Available", "True Unmanaged")
	i.Run(t, "kubectl get"+here+openshiftRoute) // an unmanaged registry keeps its route
	i.configure(t, `{"managementState": "Managed"}`)
	i.field(t, openshiftRoute, ".metadata.name", "")
	i.condition(t, "Degraded", "False")
}

func (i installation) ruled(t *testing.T) {
	i.configure(t, `{"tolerations": [{"key": "infra"}], "resources": {"limits": {"memory": "1Gi"}},
		"topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}]}`)
	const pod = ".spec.template.spec."
	i.field(t, openshiftSet, pod+"tolerations[*].key", "infra")
	i.field(t, openshiftSet, pod+"containers[0].resources", `{"limits":{"memory":"1Gi"}}`)
	i.field(t, openshiftSet, pod+"topologySpreadConstraints[*].topologyKey} in {.kind", "rack in StatefulSet")
	i.field(t, "pod/image-registry-0", ".spec.containers[0].resources.limits.memory", "1Gi")
	i.condition(t, "Progressing", "False Ready")

	i.configure(t, `{"managementState": "Removed"}`)
	i.condition(t, "Removed", "True Removed")
	i.registry.AwaitNodes(t, 0)
	i.Run(t, "kubectl scale -n openshift-image-registry --replicas 2 "+openshiftSet)
	i.configure(t, `{"managementState": "Managed"}`)
	i.registry.AwaitNodes(t, 2)
	i.field(t, configObject, ".spec.replicas", "2")
	i.condition(t, "Removed", "False")
}
