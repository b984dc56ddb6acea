package nodeconfig_test

import (
	"errors"
	"maps"
	"net/netip"
	"os"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestDumpAndFilesGetTheSameVerdict(t *testing.T) {
	const list = "registry.config_path = '/etc/containerd/certs.d:/etc/docker/certs.d'\n"
	const unset = "registry.config_path = ''\n"
	for _, c := range []struct {
		version, settings string
		works             bool
	}{
		{"2.3.4", unset, false},
		{"2.3.4", unset + "use_local_image_pull = true", true},
		{"2.3.4", unset + "registry.mirrors.a = {}", false},
		{"2.0.5", unset, false},
		{"2.0.5", list, true},
		{"2.3.4", list + "max_concurrent_downloads = 3\ndisable_snapshot_annotations = true\nregistry.auths = {}", false},
		{"2.3.4", list + "discard_unpacked_layers = true", true},
		{"2.3.4", list + "disable_snapshot_annotations = false", true},
		{"2.3.4", list + "max_concurrent_downloads = 5", true},
		{"2.3.4", list + "image_pull_with_sync_fs = true", true},
		{"2.3.4", list + "registry.configs.a.auth.username = 'a'", true},
	} {
		n := newNode(t)
		text := "version = 3\n[plugins.'io.containerd.cri.v1.images']\n" + c.settings
		n.write("/etc/containerd/config.toml", text)
		for _, dump := range []string{"", text} {
			v := n.Judge(oneNode().Plan(nodeconfig.Containerd), nodeconfig.Program{Version: c.version, Dump: dump})
			if (v.NoEffect == "") != c.works {
				t.Errorf("%s with %q: %+v", c.version, c.settings, v)
			}
		}
	}
}

func TestFilesThatHideEachOtherAreNamed(t *testing.T) {
	n, site := newNode(t), threeNodes()
	site.Upstreams[1].Offline = true
	n.write("/etc/containerd/config.toml", "# /etc/containerd/certs.d:/etc/docker/certs.d")
	n.write("/etc/docker/certs.d/private.example/ca.crt", certificate)
	v := n.Judge(n.fit(site, nodeconfig.Containerd), nodeconfig.Program{})
	if len(v.Notes) != 1 || !strings.Contains(v.Notes[0], "private.example") {
		t.Errorf("docker's directory: %+v", v)
	}
	site.Named = true
	n.write("/etc/containerd/certs.d/r.team.example_5443_/hosts.toml", "")
	if v := n.Judge(n.fit(site, nodeconfig.Containerd), nodeconfig.Program{}); !v.Bypassed {
		t.Errorf("the other spelling: %+v", v)
	}
	n.write("/etc/containers/registries.conf.d/z.conf", "[[registry]]\nlocation = 'quay.io'")
	if v := n.Judge(n.fit(oneNode(), nodeconfig.Podman), nodeconfig.Program{}); v.NoEffect == "" {
		t.Errorf("a later file: %+v", v)
	}
}

// pod returns the machine as a pod of the DaemonSet has it mounted.
func (n node) pod() node {
	pod := newNode(n.t)
	n.write("/var/lib/skerry-machines/skerry/mounted", "")
	pod.write("/var/lib/other", "")
	if err := errors.Join(os.Symlink(n.Root+"/etc", pod.Root+"/etc"),
		os.Symlink(n.Root+"/var/lib/skerry-machines/skerry", pod.Root+"/var/lib/skerry-node-config")); err != nil {
		n.t.Fatal(err)
	}
	return pod
}

func TestRemoveUndoesTheCommandAndTheDaemonSetInAnyOrder(t *testing.T) {
	for _, order := range []string{"d", "dc", "cd", "dcd", "cdc", "cdcd"} {
		n, site := newNode(t), oneNode()
		site.Named = true
		n.write("/etc/hosts", "::1 localhost\n")
		n.write("/etc/containerd/certs.d/a.example:5000/ca.crt", "an older one")
		before, pod := n.etc(), n.pod()
		for _, writer := range order {
			if site.Upstreams[0].NoFallback = writer == 'd'; writer == 'c' {
				n.install(site, nodeconfig.Containerd)
				continue
			}
			_, failed := pod.SetAddress("a.example", netip.IPv6Loopback())
			_, changes, err := pod.InstallLive(site, nodeconfig.Containerd)
			pod.said(changes, errors.Join(err, failed))
		}
		for _, r := range n.Installed() {
			n.remove(r)
		}
		if !maps.Equal(before, n.etc()) || len(n.Installed()) > 0 {
			t.Errorf("%s leaves %q", order, n.etc())
		}
	}
}

func TestTheDaemonSetRemovesTheCommandsMirrorsOfADeletedRegistry(t *testing.T) {
	n, site := newNode(t), oneNode()
	site.Named, site.Upstreams[0].NoFallback = true, true
	n.install(site, nodeconfig.Containerd)
	if changed := n.said(n.pod().Disconnect("other.example", nodeconfig.Containerd)); changed != "" {
		t.Errorf("another registry: %s", changed)
	}
	if n.said(n.pod().Disconnect("a.example", nodeconfig.Containerd)); len(n.etc()) > 0 {
		t.Errorf("left: %q", n.etc())
	}
}
