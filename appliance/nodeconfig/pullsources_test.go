package nodeconfig_test

import (
	"strings"
	"testing"
)

// pullSources returns the names of the sources of an image, or the error. An insecure source ends with "!".
func (n node) pullSources(repository, reference string) (names []string) {
	sources, err := n.PullSources("/home/ann", "")
	if err != nil {
		return []string{err.Error()}
	}
	for _, s := range sources.Of(repository, reference) {
		if s.Insecure {
			s.Name += "!"
		}
		names = append(names, s.Name)
	}
	return names
}

func TestMirrorsOfPodman(t *testing.T) {
	n := newNode(t)
	n.write("/etc/containers/registries.conf", `registry = [
		{location = "a.test/team", mirror = [{location = "m.test/t/", insecure = true}]},
		{location = "a.test", mirror = [{location = "replaced.test"}]},
		{location = "b.test", blocked = true, mirror-by-digest-only = true, mirror = [{location = "m.test"}]},
		{location = "e.test", insecure = true, mirror = [{location = "m.test/e"}]},
		{prefix = "c.test", location = "m.test/c"},
		{prefix = "*.d.test", mirror = [{location = "m.test/d"}]}]`)
	const own = "/home/ann/.config/containers/registries.conf.d/a.conf"
	n.write(own, `registry = [{location = "a.test", mirror = [
		{location = "tags.test", pull-from-mirror = "tag-only"},
		{location = "digests.test", pull-from-mirror = "digest-only"}]}]`)
	for image, want := range map[string]string{
		"a.test/team/x 1":   "m.test/t/x! a.test/team/x",
		"a.test/team/x":     "a.test/team/x",
		"a.test/teams 1":    "tags.test/teams a.test/teams",
		"a.test/x sha256:1": "digests.test/x a.test/x",
		"b.test/x sha256:1": "m.test/x",
		"b.test/x 1":        "",
		"c.test/x":          "m.test/c/x",
		"r.d.test/x 1":      "m.test/d/x r.d.test/x",
		"e.test/x 1":        "m.test/e/x e.test/x!",
		"d.test/x 1":        "d.test/x",
	} {
		repository, reference, _ := strings.Cut(image, " ")
		if got := strings.Join(n.pullSources(repository, reference), " "); got != want {
			t.Errorf("%s has %q, want %q", image, got, want)
		}
	}
	n.write(own, "[[registry]")
	if got := n.pullSources("a.test/x", "1"); !strings.Contains(got[0], "a.conf is invalid") {
		t.Errorf("an invalid file gives %q", got)
	}
}
