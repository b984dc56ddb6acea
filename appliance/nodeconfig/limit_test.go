package nodeconfig_test

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/plain"
)

const registriesYAML = "/etc/rancher/k3s/registries.yaml"

func TestTheFileOfARuntimeIsLimited(t *testing.T) {
	for _, content := range []string{
		"# " + strings.Repeat("x", 4<<20),
		"a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 50) + "]",
	} {
		n := newNode(t)
		n.write(registriesYAML, content)
		if _, err := n.Install(threeNodes().Plan(nodeconfig.K3s), nil); !errors.Is(err, plain.ErrLimit) {
			t.Errorf("%.20q: %v", content, err)
		}
		if n.etc()[registriesYAML] != content {
			t.Errorf("%.20q was changed", content)
		}
	}
}

// If Install can merge its settings into the file of a runtime, Remove restores the original bytes.
func FuzzMerge(f *testing.F) {
	for _, seed := range []string{
		"mirrors: {docker.io: {endpoint: [https://x]}}\n", `{"registry-mirrors": ["https://x"]}`, "# a\n", "mirrors: 1", "[",
		"a: &a {b: 1}\nmirrors: *a\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		for r, path := range map[nodeconfig.Runtime]string{nodeconfig.K3s: registriesYAML, nodeconfig.Docker: daemonJSON} {
			n := newNode(t)
			n.write(path, content)
			before := n.etc()
			if _, err := n.Install(threeNodes().Plan(r), nil); err != nil {
				n.want(path, content)
				continue
			}
			if n.remove(r); !maps.Equal(before, n.etc()) {
				t.Errorf("%s: there is %q, want %q", r, n.etc(), before)
			}
		}
	})
}
