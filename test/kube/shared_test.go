//go:build kube

package kube

import (
	cryptotls "crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

const (
	inRegistry      = "--namespace=" + registryNamespace
	overlay         = "../../packaging/openshift"
	clusterOperator = "clusteroperators.config.openshift.io/image-registry"
	degradedMessage = `.status.conditions[?(@.type=="Degraded")].message`
)

// A sharedCluster has three nodes of Skerry in the place of OpenShift's registry, beside the running operator.
type sharedCluster struct {
	objects
	first *site
	nodes []*skerry.Server
}

func TestThreeNodesBesideOpenShiftsOperator(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	p.Kubectl("create", "namespace", "skerry")
	c := &sharedCluster{objects: openshift(t, p)}
	p.CRDs("apiservers.config.openshift.io")
	startRegistryOperator(t, c.objects)
	c.becomes("deployment/image-registry", ".kind", "Deployment", inRegistry)
	c.Kubectl("apply", "--kustomize", overlay)
	c.Kubectl("scale", "statefulset/image-registry", "--replicas", "3", inRegistry)
	c.startPods(3)

	c.omittedStepsAreReported()
	c.theConfigIsFollowed()
	c.harmfulChangesAreRejected()
	c.theOverrideComesAndGoes()
	c.aLastingProblemOutlivesTheLeader()
	c.theIntegratedRegistryReturns()
}

// startPods plays kubelet. Each node gets the host name and the service account of a pod, in its own namespaces.
func (c *sharedCluster) startPods(count int) {
	c.becomes(fmt.Sprint("pod/image-registry-", count-1), ".kind", "Pod", inRegistry)
	dir := c.t.TempDir()
	write(c.t, filepath.Join(dir, "token"), c.Kubectl("create", "token", "registry", inRegistry), 0o600)
	write(c.t, filepath.Join(dir, "namespace"), registryNamespace, 0o600)
	write(c.t, filepath.Join(dir, "pod"), fmt.Sprintf(`#!/bin/sh
		exec unshare --uts --mount sh -ec 'hostname "$POD"
			mount -t tmpfs tmpfs /run
			install -D -t /run/secrets/kubernetes.io/serviceaccount %[1]q/token %[1]q/namespace %[2]q/ca.crt
			exec "$0" "$@"' %[3]q "$@"`, dir, filepath.Dir(c.Admin), skerry.Binary(c.t)), 0o700)
	server, err := url.Parse(c.URL)
	if err != nil {
		c.t.Fatal(err)
	}
	pod := func(name string, args ...string) skerry.Options {
		return skerry.Options{Binary: filepath.Join(dir, "pod"), Args: args, Env: []string{
			"POD=" + name, "KUBERNETES_SERVICE_HOST=" + server.Hostname(), "KUBERNETES_SERVICE_PORT=" + server.Port(),
		}}
	}
	c.first = newSite(c.t, c.Plane, pod("image-registry-0"))
	c.nodes = []*skerry.Server{c.first.Server}
	token := strings.TrimSpace(c.first.Must("cluster", "token", "create", "--quiet", "--data", c.first.Options.Data))
	for i := 1; i < count; i++ {
		n := skerry.New(c.t, pod(fmt.Sprint("image-registry-", i), "--join", c.first.Addr, "--token", token))
		n.Password = c.first.Password
		n.Restart()
		c.nodes = append(c.nodes, n)
	}
}

func (c *sharedCluster) omittedStepsAreReported() {
	c.first.reports("OperatorConflict", "the Config is not Unmanaged")
	c.Kubectl("delete", "validatingadmissionpolicybinding/openshift.skerry.dev")
	c.set(configKind, `{"spec": {"managementState": "Unmanaged"}}`)
	for _, text := range []string{"has no binding", "storage.managementState is Managed"} {
		c.first.reports("OperatorConflict", text)
		c.becomes(clusterOperator, degradedMessage, text)
	}
	c.first.reports("ServiceMisdirected", "no ready pod")
	c.Apply(`{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"name": "image-registry",
		"namespace": "openshift-image-registry", "labels": {"kubernetes.io/service-name": "image-registry"}},
		"addressType": "IPv4", "ports": [{"port": 5000}], "endpoints": [{"addresses": ["192.0.2.1"]}]}`)
	c.first.reports("MigrationUnfinished", "deployment/image-registry") // the Service selects only Skerry
	c.Kubectl("delete", "deployment/image-registry", inRegistry)
	c.Kubectl("apply", "--filename", overlay+"/guard.yaml")
	c.set(configKind, `{"spec": {"storage": {"managementState": "Unmanaged"}}}`)
	c.first.reports("OperatorConflict", "")
	c.first.reports("PrunerJobDiffers", "")
}

func (c *sharedCluster) theConfigIsFollowed() {
	const suite = cryptotls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
	c.first.shakes(suite, true)
	c.Apply(`{"apiVersion": "config.openshift.io/v1", "kind": "APIServer", "metadata": {"name": "cluster"},
		"spec": {"tlsSecurityProfile": {"type": "Modern", "modern": {}}}}`)
	c.set(configKind, `{"spec": {"readOnly": true}}`)
	c.first.pushGets(http.StatusMethodNotAllowed)
	c.first.shakes(suite, false)

	// An unreadable profile remains in force.
	c.Kubectl("patch", "clusterrole/skerry:operator", "--type", "json", "--patch",
		`[{"op": "remove", "path": "/rules/5/resources/0"}]`)
	c.set(configKind, `{"spec": {"readOnly": false}}`)
	c.first.pushGets(http.StatusAccepted)
	c.becomes(clusterOperator, degradedMessage, "the TLS profile")
	c.first.shakes(suite, false)

	// These belong to OpenShift's operator.
	c.becomes(configKind, ".spec.observedConfig", "")
	c.becomes(configKind, `.status.conditions[?(@.type=="Available")]`, "")
	c.becomes(prunerKind, ".kind", "")
	c.becomes(clusterOperator, ".status.versions", "")
	c.becomes("configmap/image-registry-certificates", ".data", "gone.example", inRegistry)
}

// asAdmin runs kubectl. The error has its output.
func (c *sharedCluster) asAdmin(args ...string) error {
	args = append(args, "--kubeconfig", c.Admin, "--cache-dir", filepath.Dir(c.Admin))
	if out, err := exec.CommandContext(c.t.Context(), "kubectl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (c *sharedCluster) setState(json string) error {
	return c.asAdmin("patch", configKind, "--type", "merge", "--patch", `{"spec": {"managementState": `+json+`}}`)
}

func (c *sharedCluster) harmfulChangesAreRejected() {
	for what, err := range map[string]error{
		"Managed":           c.setState(`"Managed"`),
		"Removed":           c.setState(`"Removed"`),
		"no state":          c.setState("null"),
		"a deletion":        c.asAdmin("delete", configKind),
		"a second registry": c.asAdmin("create", "deployment", "image-registry", "--image", "none", inRegistry),
	} {
		if err == nil || !strings.Contains(err.Error(), "Skerry is the registry") {
			c.t.Fatalf("%s: got %v, want the policy's message", what, err)
		}
	}
	c.Kubectl("create", "deployment", "image-registry", "--image", "none", "--namespace", "team")
}

func (c *sharedCluster) theOverrideComesAndGoes() {
	c.Kubectl("scale", "deployment/cluster-image-registry-operator", "--replicas", "0", inRegistry)
	c.set(configKind, `{"spec": {"readOnly": true}}`)
	c.condition(configKind, "Available", "True", "Unmanaged")
	c.becomes(configKind, `.status.conditions[?(@.type=="SkerryDegraded")]`, "")
	c.first.pushGets(http.StatusAccepted) // Unmanaged is now meant for Skerry

	c.Kubectl("scale", "deployment/cluster-image-registry-operator", "--replicas", "1", inRegistry)
	c.set(configKind, `{"spec": {"readOnly": false}}`)
	c.condition(configKind, "SkerryDegraded", "False", "AsExpected")
}

func (c *sharedCluster) aLastingProblemOutlivesTheLeader() {
	var leader *skerry.Server
	c.first.becomes("three nodes vote", func() bool {
		leader = leaderOf(c.nodes)
		return leader != nil
	})
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *skerry.Server) bool { return n == leader })
	leader.Kill()
	c.set(configKind, `{"spec": {"routes": [{"name": "broken", "hostname": "broken.test", "secretName": "absent"}]}}`)
	c.becomes(clusterOperator, degradedMessage, "absent")
	c.condition(configKind, "SkerryDegraded", "False", "AsExpected")

	// The quorum is lost, too. The last node has been degraded for a long time.
	last := others[1]
	c.backdateConditions(last)
	others[0].Kill()
	if err := last.Launch(); err != nil {
		c.t.Fatal(err)
	}
	last.Await("a report without a leader", func() error {
		return c.asAdmin("wait", "--for", "condition=Degraded", clusterOperator)
	})
	c.becomes(clusterOperator, degradedMessage, "No quorum")
	c.becomes(clusterOperator, degradedMessage, "If Skerry is uninstalled")
	last.Kill()
}

// backdateConditions waits until a node has recorded that it is degraded. It kills the node, and ages that record.
func (c *sharedCluster) backdateConditions(n *skerry.Server) {
	file := filepath.Join(n.Options.Data, datadir.Conditions)
	since := regexp.MustCompile(`("Config Degraded": \{\s*"status": "True",\s*"since": ")[^"]*`)
	var record []byte
	n.Await("a record of the condition", func() (err error) {
		if record, err = os.ReadFile(file); err == nil && !since.Match(record) {
			err = fmt.Errorf("not degraded: %s", record)
		}
		return err
	})
	n.Kill()
	write(c.t, file, since.ReplaceAllString(string(record), "${1}2020-01-01T00:00:00Z"), 0o600)
}

func (c *sharedCluster) theIntegratedRegistryReturns() {
	c.Kubectl("delete", "--kustomize", overlay, "--wait=false")
	c.Kubectl("patch", configKind, "--subresource", "status", "--type", "merge", "-p", `{"status": {"conditions": null}}`)
	c.set(configKind, `{"spec": {"managementState": "Managed"}}`)
	c.becomes("deployment/image-registry", ".kind", "Deployment", inRegistry)
	c.becomes(clusterOperator, ".status.conditions[0].status", "False")
}
