package nodeconfig_test

import (
	"encoding/pem"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const skerryConf = "/etc/containers/registries.conf.d/skerry.conf"

func TestANamedMirrorKeepsTheMachinesDefault(t *testing.T) {
	const (
		dir = "/etc/containerd/certs.d/"
		own = "server = 'https://last'\n[host.'https://z']\nca = ['z.crt']\n[host.'https://a.example:5000']\n"
	)
	want := regexp.MustCompile(`\[host."https://z"]\nca = \["(skerry-z.*)"]\n\n\[host."https://last"]\n$`)
	n, site := newNode(t), oneNode()
	site.Named = true
	check := func(step string, kept bool) {
		got := n.etc()[dir+"quay.io/hosts.toml"]
		match := want.FindStringSubmatch(got)
		if (match != nil) != kept {
			t.Fatalf("%s: %s", step, got)
		}
		if kept {
			n.want(dir+"quay.io/"+match[1], validCertificate())
		}
	}
	n.write(dir+"_default/hosts.toml", own)
	n.write(dir+"_default/z.crt", validCertificate())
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

const certsD = "/etc/containerd/certs.d/"

func validCertificate() string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
}

func TestOnlyUsableSettingsAreCopiedIntoAMirror(t *testing.T) {
	const host = "[host.'https://own']\n"
	valid, key := validCertificate(), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"}))
	for _, c := range []struct {
		file, content string
		copied        bool
	}{
		{"quay.io/own.crt", valid, true},
		{"quay.io/own.crt", "", false},
		{"quay.io/own.cert", valid + key, true},
		{"quay.io/own.cert", valid, false},
		{"_default/hosts.toml", host + "ca = 'missing.crt'", false},
		{"_default/hosts.toml", host + "ca = '/not/mounted.crt'", true},
		{"_default/hosts.toml", host + "capabilities = ['fetch']", false},
		{"_default/hosts.toml", host + "skip_verify = 'true'", false},
	} {
		n, site := newNode(t), oneNode()
		site.Named = true
		n.write(certsD+c.file, c.content)

		notes := n.Judge(n.fit(site, nodeconfig.Containerd), nodeconfig.Program{}).Notes
		got := strings.TrimPrefix(n.etc()[certsD+"quay.io/hosts.toml"], nodeconfig.Mark)
		if strings.Contains(got, "own") != c.copied || (len(notes) == 0) != c.copied {
			t.Errorf("%s with %.50q gives %s, and the notes %q", c.file, c.content, got, notes)
		}
	}
}

func TestAMirrorNamesNoCAThatTheSameRunRemoves(t *testing.T) {
	n, centre, site := newNode(t), oneNode(), oneNode()
	centre.CA, centre.Endpoints = []byte(validCertificate()), []nodeconfig.Endpoint{{Host: "quay.io"}}
	site.Named = true
	n.fit(centre, nodeconfig.Containerd)
	n.fit(site, nodeconfig.Containerd) // it fails if a second run has to correct the file
}

func TestAMirrorThatWasTakenOverKeepsItsCA(t *testing.T) {
	for _, ca := range []string{"skerry.crt", "./skerry.crt", certsD + "quay.io/skerry.crt"} {
		n, site := newNode(t), oneNode()
		site.Named = true
		n.write(certsD+"quay.io/skerry.crt", "an older one")
		n.install(site, nodeconfig.Containerd)
		n.write(certsD+"quay.io/hosts.toml", "[host.'https://a.example:5000']\nca = '"+ca+"'")

		_, changes, err := n.InstallLive(site, nodeconfig.Containerd)
		n.said(changes, err)
		n.want(certsD+"quay.io/skerry.crt", certificate)
	}
}

func TestAMirrorIsNotWithdrawnBeforeItsReplacementExists(t *testing.T) {
	named := oneNode()
	named.Named = true
	all := nodeconfig.Site{Endpoints: named.Endpoints, CA: named.CA}
	for _, c := range []struct{ from, to nodeconfig.Site }{{named, all}, {all, named}} {
		n := newNode(t)
		_, changes, err := n.InstallLive(c.from, nodeconfig.Containerd)
		n.said(changes, err)
		if changed := n.said(n.WithdrawMirrors(c.to, nodeconfig.Containerd)); changed != "" {
			t.Error(changed)
		}
	}
}

func TestPodmansOwnSettingsDoNotDisableTheEndpoints(t *testing.T) {
	n := newNode(t)
	n.write("/etc/containers/registries.conf", "[[registry]]\nprefix = '*.example'\nblocked = true\n"+
		"[[registry]]\nlocation = 'a.example:5000'\nblocked = true\n"+
		"[[registry]]\nlocation = 'quay.io'\n[[registry.mirror]]\nlocation = 'nexus'\n")
	n.fit(threeNodes(), nodeconfig.Podman)

	got := n.etc()[skerryConf]
	if strings.Contains(got, "a.example:5000\"\nblocked") || strings.Contains(got, "nexus") {
		t.Error(got)
	}
}

func TestRequiredSignaturesLiftNoBlock(t *testing.T) {
	n := newNode(t)
	n.write(policyJSON, requiring("quay.io", "signedBy"))
	n.write("/etc/containers/registries.conf", "[[registry]]\nlocation = 'quay.io'\nblocked = true")
	n.fit(oneNode(), nodeconfig.Podman)
	if got := n.pullSources("quay.io/app", "1"); !slices.Equal(got, []string{"a.example:5000/quay.io/app"}) {
		t.Errorf("the sources are %q", got)
	}
}
