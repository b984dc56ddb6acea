//go:build kube

package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

const (
	configKind = "configs.imageregistry.operator.openshift.io/cluster"
	prunerKind = "imagepruners.imageregistry.operator.openshift.io/cluster"
	imageKind  = "images.config.openshift.io/cluster"
)

// objects are those by which a cluster configures a registry.
type objects struct {
	t *testing.T
	*plane.Plane
}

// set merges fields into an object.
func (o objects) set(object, fields string) {
	o.t.Helper()
	o.Kubectl("patch", object, "--type", "merge", "--patch", fields)
}

func (o objects) get(object, path string, args ...string) string {
	o.t.Helper()
	get := []string{"get", object, "--ignore-not-found", "--output", "jsonpath={" + path + "}"}
	return o.Kubectl(append(get, args...)...)
}

// becomes waits until a field of an object has a value, or part of one.
func (o objects) becomes(object, path, want string, args ...string) {
	o.t.Helper()
	eventually(o.t, func() error {
		if got := o.get(object, path, args...); !strings.Contains(got, want) || want == "" && got != "" {
			return fmt.Errorf("%s %s is %q, want %q", object, path, got, want)
		}
		return nil
	})
}

// condition waits until a condition has a status and a reason.
func (o objects) condition(object, kind, status, reason string) {
	o.t.Helper()
	is := fmt.Sprintf(`.status.conditions[?(@.type==%q)]`, kind)
	o.becomes(object, is+"['status','reason']", strings.TrimSpace(status+" "+reason))
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	await.Within(40*time.Second).Success(t, "the expected state", try)
}

// pushGets waits until the begin of an upload is answered like this.
func (s *site) pushGets(status int) {
	s.t.Helper()
	eventually(s.t, func() error {
		if got, _, body := s.Do(http.MethodPost, "/v2/team/app/blobs/uploads/", nil, nil); got != status {
			return fmt.Errorf("a push gets %d, want %d: %s", got, status, body)
		}
		return nil
	})
}

// openshift has the cluster know OpenShift's objects, and lets Skerry look after them.
func openshift(t *testing.T, p *plane.Plane) objects {
	t.Helper()
	p.CRDs("configs.imageregistry.operator.openshift.io", "imagepruners.imageregistry.operator.openshift.io",
		"images.config.openshift.io", "clusteroperators.config.openshift.io", "clusterversions.config.openshift.io")
	for _, name := range []string{"openshift-image-registry", "openshift-config", "openshift-config-managed"} {
		p.Kubectl("create", "namespace", name)
	}
	packaging := filepath.Join(skerry.ModuleRoot(t), "packaging")
	p.Kubectl("apply", "--filename", filepath.Join(packaging, "kubernetes", "operator.yaml"),
		"--filename", filepath.Join(packaging, "openshift", "trust.yaml"))
	o := objects{t, p}
	o.leftBehind()
	return o
}

// leftBehind is what OpenShift has when its own operator is switched off: the release, the pods that
// give certificates to machines, and a certificate that nobody wants any more.
func (o objects) leftBehind() {
	const namespace = "openshift-image-registry"
	o.Apply(`{"apiVersion": "config.openshift.io/v1", "kind": "ClusterVersion", "metadata": {"name": "version"},
		"spec": {"clusterID": "3e4b8a0c-8a4f-4a51-9d0a-6f4b8e1c2d3f"}}`)
	status := func(object, fields string, args ...string) {
		patch := []string{"patch", object, "--subresource", "status", "--type", "merge"}
		o.Kubectl(append(append(patch, "--patch", `{"status": `+fields+`}`), args...)...)
	}
	status("clusterversion/version", `{"desired": {"version": "4.20.1", "image": "release"}, "observedGeneration": 1,
		"versionHash": "hash", "availableUpdates": []}`)
	o.Apply(`{"apiVersion": "apps/v1", "kind": "DaemonSet",
		"metadata": {"name": "node-ca", "namespace": "` + namespace + `"},
		"spec": {"selector": {"matchLabels": {"name": "node-ca"}}, "template": {"metadata": {"labels": {"name": "node-ca"}},
			"spec": {"containers": [{"name": "node-ca", "image": "operator"}]}}}}`)
	status("daemonset/node-ca", `{"observedGeneration": 1, "numberAvailable": 1, "currentNumberScheduled": 1,
		"updatedNumberScheduled": 1, "desiredNumberScheduled": 1, "numberMisscheduled": 0, "numberReady": 1}`,
		"--namespace", namespace)
	o.Apply(`{"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": {"name": "image-registry-certificates", "namespace": "` + namespace + `"},
		"data": {"gone.example": "certificate"}}`)
}

// TestTheClustersObjects is the story of a registry beside a cluster whose objects rule.
func TestTheClustersObjects(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	file := kubeconfig(t, p)
	o := openshift(t, p)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", file}})

	// They are made of what there is.
	o.condition(configKind, "Available", "True", "Ready")
	o.condition(prunerKind, "Scheduled", "False", "Suspended")
	const operator = "clusteroperators.config.openshift.io/image-registry"
	o.condition(operator, "Available", "True", "")
	o.becomes(operator, `.status.versions[?(@.name=="operator")].version`, "4.20.1") // or upgrades would wait for it
	o.condition(configKind, "NodeCADaemonAvailable", "True", "AsExpected")
	o.becomes("configmap/image-registry-certificates", `.data.gone\.example`, "",
		"--namespace", "openshift-image-registry")
	_, port, _ := strings.Cut(s.Addr, ":")
	o.becomes(imageKind, ".status.internalRegistryHostname", ":"+port)
	s.pushGets(http.StatusAccepted)

	t.Run("what is changed there holds here", func(t *testing.T) {
		o := objects{t, p}
		o.set(prunerKind, `{"spec": {"suspend": false}}`)
		o.set(configKind, `{"spec": {"readOnly": true, "defaultRoute": true}}`)
		s.pushGets(http.StatusMethodNotAllowed)
		o.condition(prunerKind, "Scheduled", "True", "Scheduled")
		o.becomes(imageKind, ".status.externalRegistryHostnames[0]", ":"+port)
		o.set(configKind, `{"spec": {"readOnly": false}}`)
		s.pushGets(http.StatusAccepted)
	})
	t.Run("what cannot be does not", func(t *testing.T) { objects{t, p}.invalid(s) })
	t.Run("it is not changed here", func(t *testing.T) { s.refusesApply(t) })
	t.Run("Secrets and ConfigMaps come along", func(t *testing.T) { objects{t, p}.references(s) })
	t.Run("what was read last holds while the API is away", func(t *testing.T) {
		o := objects{t, p}
		o.set(configKind, `{"spec": {"readOnly": true}}`)
		s.pushGets(http.StatusMethodNotAllowed)
		p.StopServer()
		s.Restart()
		s.pushGets(http.StatusMethodNotAllowed)
		s.refusesApply(t)
		p.StartServer()
		o.set(configKind, `{"spec": {"readOnly": false}}`)
		s.pushGets(http.StatusAccepted)
	})
	t.Run("Removed, and back", func(t *testing.T) {
		o := objects{t, p}
		o.set(configKind, `{"spec": {"managementState": "Removed"}}`)
		s.pushGets(http.StatusServiceUnavailable)
		o.condition(configKind, "Removed", "True", "Removed")
		o.becomes(imageKind, ".status.internalRegistryHostname", "")
		o.Kubectl("delete", configKind) // it keeps its state
		o.becomes(configKind, ".spec.managementState", "Removed")
		o.set(configKind, `{"spec": {"managementState": "Managed"}}`)
		s.pushGets(http.StatusAccepted)
	})
}

// invalid: one mistake keeps all of an object's newest version from being in force.
func (o objects) invalid(s *site) {
	o.set(configKind, `{"spec": {"replicas": -1, "readOnly": true}}`)
	o.condition(configKind, "Degraded", "True", "VerificationFailed")
	o.becomes(configKind, `.status.conditions[?(@.type=="Degraded")].message`, "spec.replicas: -1")
	o.becomes(configKind, ".status.observedGeneration", o.get(configKind, ".metadata.generation"))
	s.pushGets(http.StatusAccepted)
	o.set(configKind, `{"spec": {"replicas": 1}}`)
	s.pushGets(http.StatusMethodNotAllowed)
	o.condition(configKind, "Degraded", "False", "")
	o.set(configKind, `{"spec": {"readOnly": false}}`)
	s.pushGets(http.StatusAccepted)
}

func (s *site) refusesApply(t *testing.T) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config.yaml")
	write(t, file, "apiVersion: imageregistry.operator.openshift.io/v1\nkind: Config\nmetadata: {name: cluster}\n"+
		"spec: {replicas: 1}\n", 0o600)
	program := skerry.Binary(t)
	_, err := s.run(program, "apply", "--data", s.Options.Data, "--filename", file)
	if err == nil || !strings.Contains(err.Error(), "kubectl edit configs.imageregistry.operator.openshift.io cluster") {
		t.Errorf("skerry apply: %v", err)
	}
}

// references: credentials of an object store, and certificates of registries.
func (o objects) references(s *site) {
	const exists = `.status.conditions[?(@.type=="StorageExists")].message`
	o.set(configKind, `{"spec": {"storage": {"pvc": null, "emptyDir": null,
		"s3": {"bucket": "images", "region": "here", "regionEndpoint": "http://127.0.0.1:1"}}}}`)
	o.becomes(configKind, exists, "REGISTRY_STORAGE_S3_ACCESSKEY")
	ca, err := os.ReadFile(s.CA)
	if err != nil {
		o.t.Fatal(err)
	}
	quoted, err := json.Marshal(string(ca))
	if err != nil {
		o.t.Fatal(err)
	}
	o.Apply(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ours", "namespace": "openshift-config"},
		"data": {"r.example..5000": ` + string(quoted) + `}}`)
	o.set(imageKind, `{"spec": {"additionalTrustedCA": {"name": "ours"}}}`)
	o.Kubectl("create", "secret", "generic", "pull-secret", "--namespace", "openshift-config",
		"--from-literal", `.dockerconfigjson={"auths": {}}`)
	o.Kubectl("create", "secret", "generic", "image-registry-private-configuration-user",
		"--namespace", "openshift-image-registry",
		"--from-literal", "REGISTRY_STORAGE_S3_ACCESSKEY=id", "--from-literal", "REGISTRY_STORAGE_S3_SECRETKEY=secret")
	o.set(configKind, `{"spec": {"storage": {"s3": {"region": "there"}}}}`) // which is seen at once, and with it the rest
	o.becomes(configKind, exists, "127.0.0.1:1")
	o.becomes("configmap/image-registry-certificates", `.data.r\.example\.\.5000`, "CERTIFICATE",
		"--namespace", "openshift-image-registry")
	o.condition(configKind, "ImageRegistryCertificatesControllerDegraded", "False", "AsExpected")
	s.command(skerry.Binary(o.t), "get", "secret/installation-pull-secrets",
		"--data", s.Options.Data)
	o.set(configKind, `{"spec": {"storage": {"s3": null, "pvc": {}}}}`)
	o.condition(configKind, "StorageExists", "True", "PVC Exists")
}
