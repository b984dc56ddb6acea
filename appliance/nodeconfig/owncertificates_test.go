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

func TestAMirrorNamesOnlyItsOwnFiles(t *testing.T) {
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
		for name, content := range own {
			copied := regexp.MustCompile(`skerry-` + name + `[^"]*`).FindString(hosts)
			n.want(dir+"quay.io/"+copied, content+"\n")
			if strings.Contains(hosts, `"`+name) {
				t.Errorf("%s depends on %s", hosts, name)
			}
		}
		n.wantPrivate(dir + "quay.io/skerry-own.key*")
		n.wantPrivate("var/lib/skerry-node-config/*/ours" + dir + "quay.io/skerry-own.key*")

		n.remove(r)
		if len(n.etc()) != len(own) {
			t.Errorf("left: %q", n.etc())
		}
	}
}

func (n node) wantPrivate(pattern string) {
	n.t.Helper()
	files, _ := filepath.Glob(filepath.Join(n.Root, pattern))
	info, err := os.Stat(strings.Join(files, " "))
	if err != nil {
		n.t.Fatalf("%s: %v", pattern, err)
	}
	if info.Mode().Perm() != 0o600 {
		n.t.Errorf("%s has the mode %v", pattern, info.Mode())
	}
}
