//go:build kube

package kube

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// A migrationCase describes the two registries.
type migrationCase struct {
	storage  string // pvc, emptyDir or s3
	replicas int    // of the integrated registry
	pods     int    // of Skerry
}

// A migration is a cluster with the integrated registry, its clients, and the shell of an administrator.
type migration struct {
	migrationCase
	*sharedCluster
	machines *registryMachines
	traffic  *traffic
	dir      string // of the shell
}

func newMigration(t *testing.T, c migrationCase) *migration {
	t.Helper()
	p := plane.Start(t)
	p.StartControllers("deployment,replicaset,garbagecollector")
	p.Kubectl("create", "namespace", "skerry")
	m := &migration{migrationCase: c, sharedCluster: &sharedCluster{objects: openshift(t, p)}, dir: t.TempDir()}
	p.CRDs("routes.route.openshift.io")
	p.StartImages(integratedHost)
	p.Apply(deploymentNamed("cluster-image-registry-operator"))
	m.startIntegratedRegistry()

	p.Kubectl("create", "namespace", "shop")
	p.Kubectl("create", "serviceaccount", "ci", "-n", "shop")
	p.Kubectl("create", "rolebinding", "ci", "-n", "shop",
		"--clusterrole=system:image-builder", "--serviceaccount=shop:ci")
	m.traffic = newTraffic(t, m.machines, p.Kubectl("create", "token", "ci", "-n", "shop"))
	if err := os.Symlink(filepath.Join(skerry.ModuleRoot(t), "packaging"), filepath.Join(m.dir, "packaging")); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *migration) startIntegratedRegistry() {
	shared, storage, variables, affinity := "", "{"+m.storage+": {}}", "[]", "null"
	switch m.storage {
	case "pvc":
		shared = m.t.TempDir()
	case "s3":
		var endpoint string
		endpoint, shared = plane.StartBucket(m.t, "images", "access", "secret")
		storage = fmt.Sprintf("{s3: {bucket: images, region: us-east-1, regionEndpoint: %q}}", endpoint)
		variables = fmt.Sprintf("[{name: REGISTRY_STORAGE, value: s3}, {name: REGISTRY_STORAGE_S3_BUCKET, value: images}, "+
			"{name: REGISTRY_STORAGE_S3_REGIONENDPOINT, value: %q}]", endpoint)
	}
	if m.replicas == 2 {
		affinity = "{podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {docker-registry: default}}}]}}"
	}
	file := filepath.Join(m.dir, "integrated.yaml")
	write(m.t, file, strings.NewReplacer("REPLICAS", fmt.Sprint(m.replicas), "SPEC_STORAGE", storage,
		"VARIABLES", variables, "AFFINITY", affinity).Replace(m.read("testdata/integrated.yaml")), 0o600)
	m.Kubectl("create", "--filename", file)
	m.Kubectl("patch", configKind, "--subresource", "status", "--type", "merge",
		"--patch", `{"status": {"storage": {}, "storageManaged": false}}`)
	m.machines = startMachines(m.t, m.Admin, shared)
	m.Kubectl("patch", "configmap/serviceca", inRegistry,
		"--patch", fmt.Sprintf(`{"data": {"service-ca.crt": %q}}`, m.machines.ca.CertPEM))
	m.Kubectl("rollout", "status", "deployment/image-registry", inRegistry)
}

func (m *migration) read(file string) string {
	m.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(text)
}

// kustomize writes the administrator's kustomization.
func (m *migration) kustomize(components ...string) {
	if m.pods == 3 {
		components = append(components, "packaging/kubernetes/three")
	}
	write(m.t, filepath.Join(m.dir, "kustomization.yaml"),
		"resources: [packaging/openshift]\ncomponents: ["+strings.Join(components, ", ")+"]\n", 0o600)
}

// manual returns the first code block after the line of the manual that begins with start.
func (m *migration) manual(start string) string {
	m.t.Helper()
	_, rest, _ := strings.Cut(m.read("../../appliance/doc/openshift-migration.md"), "\n"+start)
	block := regexp.MustCompile(`\n\n(    .+\n)+`).FindString(rest)
	if block == "" {
		m.t.Fatalf("the manual has no commands after %q", start)
	}
	return block
}

// advice waits until a problem of the status has a command with a text, and returns the first such command.
func (m *migration) advice(reason, text string) string {
	m.t.Helper()
	m.first.reports(reason, text)
	status, _ := m.first.Run("status", "--data", m.first.Options.Data)
	_, rest, _ := strings.Cut(status, reason+" - ")
	command := regexp.MustCompile(`(?m)^     .*` + regexp.QuoteMeta(text) + `.*$`).FindString(rest)
	if command == "" {
		m.t.Fatalf("the status has no command with %q:\n%s", text, status)
	}
	return command
}

// try runs commands in the administrator's shell. The error has their output.
func (m *migration) try(commands string) error {
	cmd := exec.CommandContext(m.t.Context(), "sh", "-c", m.read("testdata/migration.sh")+commands)
	cmd.Dir = m.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + m.dir, "KUBECONFIG=" + m.Admin, "SKERRY_CONFIG=/dev/null",
		"PROGRAM=" + skerry.Binary(m.t), "VOLUMES=" + m.machines.volumes, "AWS_DEFAULT_REGION=us-east-1",
		"AWS_ACCESS_KEY_ID=access", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true",
	}
	if m.first != nil {
		cmd.Env = append(cmd.Env, "DATA="+m.first.Options.Data, "ADDRESS="+m.first.Addr, "CA="+m.first.CA)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w:\n%s", commands, err, out)
	}
	return nil
}

func (m *migration) run(commands string) {
	m.t.Helper()
	if err := m.try(commands); err != nil {
		m.t.Fatal(err)
	}
}

// refuses checks that commands fail with a text.
func (m *migration) refuses(commands, text string) {
	m.t.Helper()
	err := m.try(commands)
	if err == nil || !strings.Contains(strings.TrimPrefix(err.Error(), commands), text) {
		m.t.Fatalf("got %v, want a failure with %q", err, text)
	}
}

// visible returns the versions of the objects that a standby must neither create nor change.
func (m *migration) visible() string {
	const versions = `--output=jsonpath={range .items[*]}{.kind} {.metadata.name} {.metadata.resourceVersion}; {end}`
	return m.Kubectl("get", versions, "--ignore-not-found", inRegistry, configKind, prunerKind, imageKind, clusterOperator,
		"route/default-route", "service/image-registry", "serviceaccount/registry", "configmap/image-registry-certificates") +
		m.Kubectl("get", versions, "events", "-n", "shop")
}
