//go:build clients

package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/refused"
	"skerry.dev/skerry/test/skerry"
)

// offlineUpstream is a registry of which there is only what lies here.
const offlineUpstream = "{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: quay.io}, spec: {offline: true}}"

// TestNodeConfigServesRuntimes pulls by the name that an image has elsewhere, through
// the files that skerry node-config writes, and by nothing else.
func TestNodeConfigServesRuntimes(t *testing.T) {
	t.Parallel()
	b, img := newBox(t), image(t, tinyImage)
	b.skopeoLogin()
	b.copyIn(img, "quay.io/team/app:1")
	const name = "quay.io/team/app:1"
	b.env = slices.DeleteFunc(b.env, func(v string) bool { return strings.HasPrefix(v, "SSL_CERT_FILE=") })
	nodeConfig := b.nodeConfig(offlineUpstream)
	nodeConfig("--install", "podman", "containerd")

	b.run("skopeo", "copy", "--preserve-digests", "docker://"+name, "oci:"+b.mkdir("out")+":latest")
	checkLayout(t, b.path("out"), img)
	b.run("podman", "pull", "-q", name)
	ctr := b.containerd()
	ctr("images", "pull", "--snapshotter", "native", "--hosts-dir", b.path("machine/etc/containerd/certs.d"),
		"--user", b.credentials(), name)
	if list := ctr("images", "ls"); !strings.Contains(list, img.manifest.String()) {
		t.Errorf("containerd has not %s:\n%s", img.manifest, list)
	}

	// What is not here is said to be missing, and nobody is asked who cannot be reached.
	words := b.refuse("skopeo", "inspect", "docker://quay.io/team/other:1")
	if !strings.Contains(words, "unknown") || strings.Contains(words, "dial") {
		t.Errorf("a missing image: %s", words)
	}
	nodeConfig("--remove")
	b.refuse("podman", "pull", "-q", "--policy", "always", name)
}

// TestNodeConfigPullsThrough has images of another registry come through this one, and
// from here alone when that is gone.
func TestNodeConfigPullsThrough(t *testing.T) {
	t.Parallel()
	b, img := newBox(t), image(t, tinyImage)
	b.skopeoLogin()
	far := skerry.Start(t, skerry.Options{Plain: true})
	name := far.Addr + "/team/app:1"
	b.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false", "--dest-creds", far.User+":"+far.Password,
		"oci:"+img.dir+":latest", "docker://"+name)
	b.run(b.Options.Binary, "role", "grant", "--data", far.Options.Data, "system:image-puller",
		"--group", "system:unauthenticated", "--on", "team")
	b.nodeConfig(line.Cache(far.Addr, ""))("--install", "podman", "containerd")
	ctr := b.containerd()
	pull := func() {
		b.run("skopeo", "copy", "--preserve-digests", "docker://"+name, "oci:"+b.mkdir("out")+":latest")
		checkLayout(t, b.path("out"), img)
		ctr("images", "pull", "--snapshotter", "native", "--hosts-dir", b.path("machine/etc/containerd/certs.d"),
			"--user", b.credentials(), name)
	}
	pull()
	far.Stop()
	if err := os.RemoveAll(b.path("out")); err != nil {
		t.Fatal(err)
	}
	ctr("images", "rm", "--sync", name)
	pull()
}

func TestOnlyNoFallbackKeepsABlockedImageFromRuntimes(t *testing.T) {
	t.Parallel()
	b, far := newBox(t), skerry.Start(t, skerry.Options{Plain: true})
	for _, tag := range []string{"good", "blocked"} {
		if err := far.Push("team/app", tag, ocitest.Tar(t, ocitest.Text("name", tag))); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range []*skerry.Server{far, b.Server} {
		s.Must("role", "grant", "system:image-puller", "--group=system:unauthenticated", "--on=*", "--data", s.Options.Data)
	}
	nodeConfig := b.nodeConfig(line.Cache(far.Addr, ""))
	b.rawManifest("docker://" + b.ref("far/team/app:blocked"))
	b.skerry("block", "far/team/app:blocked", "--yes")
	socket := b.containerdWith("ctr", "disabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", "")
	pull := func(run func(string, ...string) string, tag string) {
		name := far.Addr + "/team/app:" + tag
		run("podman", "pull", "-q", "--tls-verify=false", name)
		ctr, args := asRoot("ctr", "--address", socket, "images", "pull", "--snapshotter", "native", "--plain-http",
			"--hosts-dir", b.path("machine/etc/containerd/certs.d"), name)
		run(ctr, args...)
	}
	nodeConfig("--install", "--no-fallback", "podman", "containerd")
	pull(b.run, "good")
	pull(b.refuse, "blocked")
	nodeConfig("--install", "podman", "containerd")
	pull(b.run, "blocked")
}

// nodeConfig applies objects, and returns what runs skerry node-config for a machine
// whose files are the box's.
func (b *box) nodeConfig(objects string) func(args ...string) string {
	b.t.Helper()
	server := []string{
		"--server", b.URL, "--ca", b.CA, "--username", b.User, "--password-file", b.write("password", b.Password),
	}
	b.run(b.Options.Binary, append([]string{"apply", "-f", b.write("objects.yaml", objects)}, server...)...)
	root := b.mkdir("machine")
	b.mkdir("machine/etc")
	if err := os.Symlink(b.path(".config", "containers"), filepath.Join(root, "etc", "containers")); err != nil {
		b.t.Fatal(err)
	}
	return func(args ...string) string {
		b.t.Helper()
		return b.run(b.Options.Binary, append(append([]string{"node-config", "--root", root}, server...), args...)...)
	}
}

// TestNodeConfigInstallsHere writes on the machine itself, in a mount name space with
// directories of the box's: the registry has to answer, and containerd's own
// configuration is looked at.
func TestNodeConfigInstallsHere(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	nodeConfig := b.Options.Binary + " node-config --data " + b.Options.Data + " --host "
	script := b.write("script", strings.Join([]string{
		"set -eux",
		"mount --bind " + b.mkdir("containerd") + " /etc/containerd",
		"mount --bind " + b.mkdir("lib") + " /var/lib",
		"if " + nodeConfig + refused.Address(t) + " --install containerd; then exit 1; fi",
		"test ! -e /etc/containerd/certs.d",
		"code=0; " + nodeConfig + b.Addr + " --install containerd 2>&1 || code=$?",
		"test $code = 3", // config_path is not set
		"test -e /etc/containerd/certs.d/_default/hosts.toml",
		b.Options.Binary + " node-config --remove",
		"test ! -e /etc/containerd/certs.d/_default",
		"echo to the end",
	}, "\n"))
	name, args := asRoot("unshare", "--mount", "sh", script)
	out := b.run(name, args...)
	if !strings.HasSuffix(out, "to the end") {
		t.Errorf("it ended early:\n%s", out)
	}
	if !strings.Contains(out, `config_path = "/etc/containerd/certs.d"`) {
		t.Errorf("nothing is said about containerd's configuration:\n%s", out)
	}
}
