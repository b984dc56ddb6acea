package nodeconfig_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const skerryConf = "/etc/containers/registries.conf.d/skerry.conf"

func TestANamedMirrorKeepsTheMachinesDefault(t *testing.T) {
	const (
		dir  = "/etc/containerd/certs.d/"
		own  = "server = 'https://last'\n[host.'https://z']\nca = ['z.crt']\n[host.'https://a.example:5000']\n"
		want = "\n[host.\"https://z\"]\nca = [\"../_default/z.crt\"]\n\n[host.\"https://last\"]\n"
	)
	n, site := newNode(t), oneNode()
	site.Named = true
	check := func(step string, kept bool) {
		if got := n.etc()[dir+"quay.io/hosts.toml"]; strings.HasSuffix(got, want) != kept {
			t.Errorf("%s: %s", step, got)
		}
	}
	n.write(dir+"_default/hosts.toml", own)
	n.fit(site, nodeconfig.Containerd)
	check("the command", true)
	for _, closed := range []bool{false, true} {
		site.Upstreams[0].NoFallback = closed
		_, changes, err := n.InstallLive(site, nodeconfig.Containerd)
		n.said(changes, err)
		check("the DaemonSet", !closed)
	}
	site.Upstreams[0].NoFallback = false
	n.said(n.WithdrawMirrors(site, nodeconfig.Containerd))
	check("reopened", true)

	n.write(dir+"_default/hosts.toml", own+"header.authorization = 'secret'\n")
	if v := n.Judge(n.fit(site, nodeconfig.Containerd), nodeconfig.Program{}); len(v.Notes) != 1 {
		t.Errorf("a header: %+v", v)
	}
	check("a header", false)
}

func TestPodmansOwnSettingsAreKeptOrNamed(t *testing.T) {
	for own, want := range map[string]string{
		"[[registry]]\nlocation = 'quay.io'\nblocked = true":        "blocked = true",
		"[registries.block]\nregistries = ['quay.io']":              "blocked = true",
		"[registries.insecure]\nregistries = ['quay.io']":           "insecure = true",
		"[[registry]]\nprefix = 'quay.io'\nlocation = 'own.test/a'": "redirects quay.io to own.test/a",
	} {
		n := newNode(t)
		n.write("/etc/containers/registries.conf", own)
		v := n.Judge(n.fit(oneNode(), nodeconfig.Podman), nodeconfig.Program{})
		if got := n.etc()[skerryConf] + strings.Join(v.Notes, "\n"); !strings.Contains(got, want) {
			t.Errorf("%s gives %s", own, got)
		}
	}
}

func TestAnEditedMirrorOfPodmanKeepsItsCA(t *testing.T) {
	n := newNode(t)
	n.fit(oneNode(), nodeconfig.Podman)
	n.write(skerryConf, n.etc()[skerryConf]+"# edited\n")
	n.remove(nodeconfig.Podman)
	if n.etc()["/etc/containers/certs.d/a.example:5000/ca.crt"] == "" {
		t.Errorf("left: %q", n.etc())
	}
}
