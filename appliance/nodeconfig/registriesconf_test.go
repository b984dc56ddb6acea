package nodeconfig_test

import (
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestRegistriesConfIsReadAsTOML(t *testing.T) {
	for name, text := range map[string]string{
		"comments": "[[registry]]\nlocation = \"quay.io\" # don't\n# [[registry]]\n" +
			"[[registry.mirror]]\nlocation = 'm.example' # 'old'\n",
		"spaces":        "[[ registry ]]\n'prefix' = 'quay.io'\n[[ registry.mirror ]]\nlocation = 'm.example'\n",
		"inline tables": "registry = [{location = 'quay.io', mirror = [{location = 'm.example'}]}]\n",
	} {
		n := newNode(t)
		n.write("/etc/containers/registries.conf", text)
		if got := n.pullSources("quay.io/a", "1"); !slices.Equal(got, []string{"m.example/a", "quay.io/a"}) {
			t.Errorf("%s: mirrors %q, want m.example", name, got)
		}
	}
}

func TestInvalidRegistriesConfIsReported(t *testing.T) {
	n := newNode(t)
	n.write("/etc/containers/registries.conf", "[[registry]\n")
	notes, _ := n.Conflicts(nodeconfig.Podman)
	if len(notes) != 1 || !strings.Contains(notes[0], "registries.conf is invalid") {
		t.Errorf("notes %q, want one about the file", notes)
	}
}
