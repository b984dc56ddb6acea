//go:build clients

package clients

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// TestNodesFindImagesOfDockerHub has each runtime pull images of docker.io through the very files that skerry
// node-config writes: one that a bundle brought, one that was pushed under its plain name, and then one of an upstream.
// At first a login is needed. Docker Hub itself cannot be reached.
func TestNodesFindImagesOfDockerHub(t *testing.T) {
	t.Parallel()
	const bundled, plain, cached = "docker.io/library/bundled:1", "docker.io/rancher/plain:1", "docker.io/library/cached:1"
	b, img := newBox(t), image(t, tinyImage)
	b.env = append(b.env, "HTTP_PROXY=http://127.0.0.1:9", "HTTPS_PROXY=http://127.0.0.1:9", "NO_PROXY=127.0.0.0/8")
	b.run("skopeo", "copy", "oci:"+img.dir+":latest", "docker-archive:"+b.path("disk")+":"+bundled)
	b.skerry("bundle", "load", b.path("disk"))
	b.skopeoLogin()
	b.copyIn(img, "rancher/plain:1")
	b.skerry("upstream", "create", "docker.io", "--offline", "--plain-names")

	nodeConfig := b.nodeConfig(offlineUpstream)
	nodeConfig("--install", "podman", "containerd", "k3s", "docker")
	b.podmanLogin()
	crictl := b.cri("containerd", b.path("machine/etc/containerd/certs.d"), "")
	k3s := b.cri("k3s", b.k3sHosts(), fmt.Sprintf("[plugins.\"io.containerd.grpc.v1.cri\".registry.configs.%q.auth]\n"+
		"username = %q\npassword = %q\n", b.Addr, b.User, b.Password))
	pull := func(login []string, names ...string) {
		for _, name := range names {
			crictl(append(append([]string{"pull"}, login...), name)...)
			k3s("pull", name)
			b.run("podman", "pull", "-q", name)
		}
	}
	pull([]string{"--creds", b.credentials()}, bundled, plain)

	b.skerry("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "*")
	nodeConfig("--install", "docker")
	b.dockerd("machine/etc/docker")
	b.run("docker", "pull", bundled)
	b.run("docker", "pull", plain)

	far := skerry.Start(t, skerry.Options{Plain: true})
	b.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false", "--dest-creds", far.User+":"+far.Password,
		"oci:"+image(t, toolImage).dir+":latest", "docker://"+far.Addr+"/library/cached:1")
	b.run(b.Options.Binary, "role", "grant", "--data", far.Options.Data, "system:image-puller",
		"--group", "system:unauthenticated", "--on", "library")
	upstream := strings.Replace(line.Cache(far.Addr, ""), "name: far", "name: docker.io", 1)
	b.skerry("apply", "-f", b.write("upstream.yaml", upstream))
	b.run("docker", "pull", cached)
	pull(nil, cached)
}

// TestAdviceForContainerdWorks does what node-config says about a containerd that has mirrors in its configuration,
// and has it pull then.
func TestAdviceForContainerdWorks(t *testing.T) {
	t.Parallel()
	b, img := newBox(t), image(t, tinyImage)
	b.skopeoLogin()
	b.copyIn(img, "quay.io/team/app:1")
	const plugin = `[plugins."io.containerd.grpc.v1.cri"`
	table := plugin + `.registry.mirrors."docker.io"]`
	b.write("containerd/config.toml", "version = 2\n"+table+"\n  endpoint = [\"https://mirror.example\"]\n")
	script := b.write("script", strings.Join([]string{
		"set -eu",
		"mount --bind " + b.path("containerd") + " /etc/containerd",
		"mount --bind " + b.mkdir("lib") + " /var/lib",
		b.Options.Binary + " node-config --data " + b.Options.Data + " --host " + b.Addr +
			" --install containerd 2>&1 || test $? = 3",
	}, "\n"))
	name, args := asRoot("unshare", "--mount", "sh", script)
	said := b.run(name, args...)
	_, advice, _ := strings.Cut(said, "In /etc/containerd/config.toml, set\n")
	add, remove, both := strings.Cut(advice, "and remove these tables")
	if !both || !strings.Contains(remove, table) {
		t.Fatalf("it is not said that a table has to go:\n%s", said)
	}
	if !strings.Contains(add, plugin+".registry]") || !strings.Contains(add, `config_path = "/etc/containerd/certs.d"`) {
		t.Fatalf("it is not said where hosts are to be:\n%s", said)
	}
	b.cri("advised", b.path("containerd/certs.d"), "")("pull", "--creds", b.credentials(), "quay.io/team/app:1")
}

// cri starts a containerd with the plugin that the kubelet uses, which looks for hosts in a directory, and returns
// what runs crictl with it. crictl is built once, as test/clients/crictl pins it. more is added to the configuration.
func (b *box) cri(name, hosts, more string) (crictl func(args ...string) string) {
	b.t.Helper()
	socket := b.containerdWith(name, "", fmt.Sprintf("[plugins.\"io.containerd.grpc.v1.cri\".containerd]\n"+
		"snapshotter = \"native\"\n[plugins.\"io.containerd.grpc.v1.cri\".registry]\nconfig_path = %q\n%s", hosts, more))
	root := skerry.ModuleRoot(b.t)
	install := exec.CommandContext(b.t.Context(), "packaging/tools/install", "test/clients/crictl")
	install.Dir = root
	out, err := install.Output()
	if err != nil {
		b.t.Fatalf("build crictl: %v", err)
	}
	bin := strings.TrimSpace(string(out))
	return func(args ...string) string {
		b.t.Helper()
		at := "unix://" + socket
		args = append([]string{"--runtime-endpoint", at, "--image-endpoint", at}, args...)
		name, args := asRoot(filepath.Join(bin, "crictl"), args...)
		return b.run(name, args...)
	}
}

// k3sHosts makes directories with hosts.toml of registries.yaml as K3s does for its containerd at each start
// (getHostConfigs in its pkg/agent/containerd/config.go), as far as node-config writes it: an endpoint becomes a host
// with the path /v2, with the authority that configs has for it, and * is for all other registries.
func (b *box) k3sHosts() string {
	b.t.Helper()
	var c struct {
		Mirrors map[string]struct{ Endpoint []string }
		Configs map[string]struct {
			TLS struct {
				CAFile string `yaml:"ca_file"`
			}
		}
	}
	if err := yaml.Unmarshal([]byte(b.read(b.path("machine/etc/rancher/k3s/registries.yaml"))), &c); err != nil {
		b.t.Fatal(err)
	}
	for registry, mirror := range c.Mirrors {
		var hosts strings.Builder
		for _, endpoint := range mirror.Endpoint {
			_, host, _ := strings.Cut(endpoint, "://")
			fmt.Fprintf(&hosts, "[host.%q]\n  capabilities = [\"pull\", \"resolve\"]\n", endpoint+"/v2")
			if ca := c.Configs[host].TLS.CAFile; ca != "" {
				fmt.Fprintf(&hosts, "  ca = [%q]\n", b.path("machine", ca))
			}
		}
		b.write(filepath.Join("k3s-hosts", strings.Replace(registry, "*", "_default", 1), "hosts.toml"), hosts.String())
	}
	return b.path("k3s-hosts")
}
