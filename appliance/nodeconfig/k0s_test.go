package nodeconfig_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestK0sKeepsTheSettingsOfItsMachine(t *testing.T) {
	const (
		managed  = "# k0s_managed=true\nversion = "
		registry = `[plugins."io.containerd.cri.v1.images".registry`
		own      = registry + "]\n  # ours\n\n  config_path = '/srv/hosts'\n"
	)
	for name, c := range map[string]struct {
		main, other string
		want        nodeconfig.K0sSetup
		refusal     string
	}{
		"before the first start": {},
		"k0s 1.36":               {main: managed + "3\n"},
		"k0s 1.35":               {main: managed + "2\n", want: nodeconfig.K0sSetup{Old: true}},
		"own hosts":              {main: managed + "3\n", other: own, want: nodeconfig.K0sSetup{Hosts: "/srv/hosts"}},
		"another config_path":    {other: registry + "]\n[plugins.'io.containerd.transfer.v1.local']\nconfig_path = '/x'\n"},
		"own mirrors":            {other: registry + ".mirrors.\"docker.io\"]\n", refusal: "a.toml has the table"},
		"dotted keys":            {other: registry + "]\nmirrors.'quay.io'.endpoint = []\n", refusal: `.mirrors."quay.io"],`},
		"invalid":                {other: registry, refusal: "a.toml is invalid"},
		"not managed":            {main: "version = 3\n", other: own, refusal: "not managed by k0s"},
		"not managed, own hosts": {main: own, want: nodeconfig.K0sSetup{Hosts: "/srv/hosts"}},
	} {
		n, site := newNode(t), threeNodes()
		if c.main != "" {
			n.write("/etc/k0s/containerd.toml", c.main)
		}
		n.write("/etc/k0s/containerd.d/a.toml", c.other)
		var err error
		if site.K0s, err = n.K0s(); err != nil || c.refusal != "" {
			if err == nil || c.refusal == "" || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: %v, want %q", name, err, c.refusal)
			}
			continue
		}
		written := n.install(site, nodeconfig.K0s)
		if again, err := n.K0s(); site.K0s != c.want || again != c.want || err != nil {
			t.Errorf("%s: %+v, and after the installation %+v (%v), want %+v", name, site.K0s, again, err, c.want)
		}
		if own := c.want.Hosts != ""; strings.Contains(written, "skerry.toml") == own ||
			strings.Contains(written, "/srv/hosts/_default/hosts.toml") != own {
			t.Errorf("%s:\n%s", name, written)
		}
	}
}
