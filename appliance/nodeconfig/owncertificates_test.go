package nodeconfig_test

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestAMirrorNamesALinkToACAButTheClientsOwnFiles(t *testing.T) {
	for r, dir := range map[nodeconfig.Runtime]string{nodeconfig.Containerd: certsD, nodeconfig.Docker: dockerCerts} {
		n, site := newNode(t), oneNode()
		site.Named = true
		own := map[string]string{
			"own.crt": validCertificate(), "own.cert": validCertificate(),
			"own.key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"})),
		}
		for name, content := range own {
			n.write(dir+"quay.io/"+name, content)
		}
		n.fit(site, r)

		hosts := n.etc()[dir+"quay.io/hosts.toml"]
		n.want(dir+"quay.io/"+regexp.MustCompile(`skerry-own.crt[^"]*`).FindString(hosts), own["own.crt"])
		if strings.Contains(hosts, `"own.crt`) || !strings.Contains(hosts, `client = [["own.cert", "own.key"]]`) {
			t.Error(hosts)
		}

		n.remove(r)
		if len(n.etc()) != len(own) {
			t.Errorf("left: %q", n.etc())
		}
	}
}

// namedCA returns the file that the hosts.toml of quay.io names for the fallback.
func (n node) namedCA() string {
	_, rest, _ := strings.Cut(n.etc()[certsD+"quay.io/hosts.toml"], `ca = ["`)
	name, _, _ := strings.Cut(rest, `"`)
	return certsD + "quay.io/" + name
}

func TestAMirrorFollowsAnOverwrittenCertificate(t *testing.T) {
	const ca = certsD + "quay.io/own.crt"
	n, site := newNode(t), oneNode()
	site.Named = true
	content := validCertificate()

	for range 2 {
		n.write(ca, content)
		n.fit(site, nodeconfig.Containerd)
		if err := os.Remove(filepath.Join(n.Root, ca)); err != nil {
			t.Fatal(err)
		}
		n.want(n.namedCA(), content)

		n.write(ca, content) // another file with the same content
		n.fit(site, nodeconfig.Containerd)
		content += validCertificate()
		n.write(ca, content)
		n.want(n.namedCA(), content)
	}

	n.remove(nodeconfig.Containerd)
	if left := n.etc(); len(left) != 1 || left[ca] != content {
		t.Errorf("left: %q", left)
	}
}

func TestANamedMirrorDoesNotDependOnLooseCertificatesOfTheDefault(t *testing.T) {
	n, site := newNode(t), oneNode()
	site.Named = true
	n.write(certsD+"_default/company.crt", validCertificate())
	n.fit(site, nodeconfig.Containerd)

	if got := n.etc()[certsD+"quay.io/hosts.toml"]; strings.Contains(got, "company") {
		t.Error(got)
	}
}
