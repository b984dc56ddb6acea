package nodeconfig_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const dockerCerts = "/etc/docker/certs.d/"

// dockerSources returns the hosts of a registry that have a capability, in order. "!" marks skip_verify.
func (n node) dockerSources(registry, capability string) (all []string) {
	n.t.Helper()
	var file struct {
		Host map[string]struct {
			Capabilities []string
			SkipVerify   bool `toml:"skip_verify"`
		}
	}
	parsed, err := toml.Decode(n.etc()[dockerCerts+registry+"/hosts.toml"], &file)
	if err != nil {
		n.t.Fatal(err)
	}

	for _, key := range parsed.Keys() {
		if len(key) != 2 {
			continue
		}
		name, host := key[1], file.Host[key[1]]
		if host.SkipVerify {
			name += "!"
		}
		if host.Capabilities == nil || slices.Contains(host.Capabilities, capability) {
			all = append(all, name)
		}
	}
	return all
}

func TestDockerAsksTheMirrorForReferrersAndPushesElsewhere(t *testing.T) {
	for _, c := range []struct{ registry, settings, flags, push string }{
		{"quay.io", "", "", "https://quay.io"},
		{"docker.io", `"insecure-registries": ["docker.io"]`, "", "https://registry-1.docker.io"},
		{"docker.io", `"registry-mirrors": ["https://own/", "https://own"]`, "", "https://registry-1.docker.io"},
		{"old:8082", `"insecure-registries": ["http://old:8082"]`, "", "http://old:8082!"},
		{"old:8082", `"insecure-registries": ["old"]`, "", "https://old:8082"},
		{"old:8082", "", "--insecure-registry old:8082", "http://old:8082!"},
		{"10.1.2.3:8082", `"insecure-registries": ["10.0.0.0/8"]`, "", "http://10.1.2.3:8082!"},
		{"localhost:8082", "", "", "http://localhost:8082!"},
	} {
		for _, closed := range []bool{false, true} {
			n, site := newNode(t), oneNode()
			site.Upstreams = []nodeconfig.Upstream{{Name: "up", Registry: c.registry, Offline: closed}}
			n.write(daemonJSON, "{"+c.settings+"}")
			n.DockerdFlags = strings.Fields(c.flags)
			n.fit(site, nodeconfig.Docker)

			want := c.push
			if closed {
				want = "https://a.example:5000/upstream-is-closed"
			}
			if got := n.dockerSources(c.registry, "push"); len(got) == 0 || got[0] != want {
				t.Fatalf("%+v: pushes go to %q, want %s", c, got, want)
			}
			if got := n.dockerSources(c.registry, "referrers"); got[0] != "https://a.example:5000/v2" {
				t.Errorf("%+v: referrers come from %q", c, got)
			}
			if got := n.dockerSources(c.registry, "pull"); slices.Contains(got, c.push) == closed {
				t.Errorf("%+v, closed %t: pulls come from %q", c, closed, got)
			}
		}
	}
}

func TestInsecureRegistriesGetADirectoryAndRangesAWarning(t *testing.T) {
	n, site := newNode(t), oneNode()
	n.write(daemonJSON, `{"insecure-registries": ["old:8082", "10.0.0.0/8", "127.0.0.0/8", "..", "../x"]}`)
	before := n.etc()

	notes := n.Judge(n.fit(site, nodeconfig.Docker), nodeconfig.Program{}).Notes
	if len(notes) != 1 || !strings.Contains(notes[0], "10.0.0.0/8") {
		t.Errorf("the warnings are %q", notes)
	}
	if got := n.dockerSources("old:8082", "pull"); slices.Index(got, "http://old:8082!") != 1 {
		t.Errorf("pulls come from %q", got)
	}
	n.want("/etc/docker/hosts.toml", "")

	n.remove(nodeconfig.Docker)
	if !maps.Equal(n.etc(), before) {
		t.Errorf("left: %q", n.etc())
	}
}

func TestDockersOwnDirectoriesAreLeftAndNamed(t *testing.T) {
	for _, own := range [][2]string{
		{"ca.crt", validCertificate()}, {"hosts.toml", "skip_verify = true"}, {"hosts.toml", nodeconfig.Mark + "# edited"},
	} {
		n := newNode(t)
		n.write(dockerCerts+"quay.io/"+own[0], own[1])

		notes := n.Judge(n.fit(oneNode(), nodeconfig.Docker), nodeconfig.Program{}).Notes
		if len(notes) != 1 || !strings.Contains(notes[0], dockerCerts+"quay.io") {
			t.Errorf("%s: the warnings are %q", own[0], notes)
		}
		n.want(dockerCerts+"quay.io/"+own[0], own[1])
		n.want(dockerCerts+"quay.io/skerry.pem", "")
	}
}

func TestDockerRestartsOnlyToLoseItsLastMirror(t *testing.T) {
	for own, want := range map[string]string{"{}": "restart docker", `{"registry-mirrors": []}`: "reload docker"} {
		n := newNode(t)
		n.write(daemonJSON, own)
		n.fit(oneNode(), nodeconfig.Docker)

		changes, err := n.Remove(nodeconfig.Docker)
		if got := n.Effect(nodeconfig.Docker, changes); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v", own, got, err)
		}
	}
}

func TestAKnownRegistryKeepsTheCertificatesOfTheDefault(t *testing.T) {
	n := newNode(t)
	n.write(dockerCerts+"_default/company.crt", validCertificate())
	n.fit(oneNode(), nodeconfig.Docker)

	if got := n.etc()[dockerCerts+"quay.io/hosts.toml"]; !strings.Contains(got, "\"push\"]\n  ca = [\"skerry-company") {
		t.Error(got)
	}
}

func TestAnOlderMirrorWithoutRecordsIsNotRestored(t *testing.T) {
	n, site := newNode(t), oneNode()
	site.Named = true
	n.write(dockerCerts+"quay.io/hosts.toml", nodeconfig.Mark+`
[host."https://a.example:5000"]
  capabilities = ["pull", "resolve"]
  ca = "skerry.crt"
`)
	n.fit(site, nodeconfig.Docker)
	n.remove(nodeconfig.Docker)
	n.want(dockerCerts+"quay.io/hosts.toml", "")
}
