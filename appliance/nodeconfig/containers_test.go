package nodeconfig_test

import (
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestAllDirectoriesOfPodmanCount(t *testing.T) {
	const (
		etc, usr = "/etc/containers/", "/usr/share/containers/"
		table    = "[[registry]]\nlocation = \"quay.io\"\n"
		weWin    = "those in " + etc + "registries.conf.d/skerry.conf count"
	)
	for name, c := range map[string]struct {
		files []string // paths and contents
		note  string   // a substring of the only note; "" means no note
		lost  bool
	}{
		"the vendor's main file": {[]string{usr + "registries.conf", table}, weWin, false},
		"only one main file":     {[]string{usr + "registries.conf", table, etc + "registries.conf", ""}, "", false},
		"an earlier name":        {[]string{usr + "registries.conf.d/a.conf", table}, weWin, false},
		"a later name":           {[]string{usr + "registries.conf.d/z.conf", table}, "z.conf count", true},
		"a name that is masked": {
			[]string{usr + "registries.conf.d/z.conf", table, etc + "registries.conf.d/z.conf", ""}, "", false,
		},
		"a part of the registry": {
			[]string{usr + "registries.conf.d/a.conf", "[[registry]]\nprefix = \"quay.io/team\"\n"}, "quay.io/team alone", true,
		},
		"another extension": {[]string{usr + "registries.conf.d/z.conf.old", table}, "", false},
		"for root":          {[]string{etc + "registries.rootful.conf.d/z.conf", table}, "z.conf count", true},
		"for other users":   {[]string{usr + "registries.rootless.conf.d/z.conf", table}, "z.conf count", true},
		"for one user": {
			[]string{etc + "registries.rootless.conf.d/1000/z.conf", table}, "z.conf count", true,
		},
		"in a home": {
			[]string{"/home/ann/.config/containers/registries.conf.d/z.conf", table}, "z.conf count", true,
		},
		"our name with precedence":    {[]string{etc + "registries.rootful.conf.d/skerry.conf", ""}, "instead of", true},
		"our name without precedence": {[]string{usr + "registries.conf.d/skerry.conf", table}, "", false},
		"our CA is hidden":            {[]string{etc + "certs.rootful.d/a.example:5000/client.key", ""}, "instead of", true},
		"a user's own signature settings": {
			[]string{
				etc + "registries.d/skerry.yaml", "", "/root/.config/containers/registries.d/a.yaml",
				"docker: {a.example:5000: &on {use-sigstore-attachments: true}, b.example:5000: *on}",
			},
			"true for c.example:5000 there", false,
		},
	} {
		n := newNode(t)
		for i := 0; i < len(c.files); i += 2 {
			n.write(c.files[i], c.files[i+1])
		}
		n.write(etc+"registries.conf.d/skerry.conf", planned(threeNodes(), "skerry.conf"))
		n.write(etc+"certs.d/a.example:5000/ca.crt", certificate)
		notes, lost := n.Conflicts(nodeconfig.Podman)
		got := strings.ReplaceAll(strings.Join(notes, "\n"), n.Root, "")
		if lost != c.lost || len(notes) != min(len(c.note), 1) || !strings.Contains(got, c.note) {
			t.Errorf("%s: %q, lost %t; want %q, %t", name, got, lost, c.note, c.lost)
		}
	}
}

func TestTheVendorsSignatureSettingsCount(t *testing.T) {
	const usr = "/usr/share/containers/"
	n := newNode(t)
	for _, step := range []struct {
		file, text string
		needed     bool
	}{
		{usr + "policy.json", requiring("quay.io", "sigstoreSigned"), true},
		{usr + "registries.d/a.yaml", "default-docker: {use-sigstore-attachments: true}", false},
		{registriesD + "a.yaml", "", true},
		{policyJSON, "{}", false},
	} {
		n.write(step.file, step.text)
		n.fit(threeNodes(), nodeconfig.Podman)
		if text := n.etc()[registriesD+"skerry.yaml"]; (text != "") != step.needed {
			t.Errorf("with %s, the setting is %q", step.file, text)
		}
	}
}

// planned returns the content of a file in the plan for podman.
func planned(s nodeconfig.Site, name string) string {
	files := s.Plan(nodeconfig.Podman).Files
	at := slices.IndexFunc(files, func(f nodeconfig.File) bool { return strings.HasSuffix(f.Path, name) })
	return string(files[at].Content)
}

func TestPodmanIsFoundByTheFilesOfItsVendor(t *testing.T) {
	n := newNode(t)
	n.write("/usr/share/containers/registries.conf",
		"[[registry]]\nlocation = 'quay.io'\n[[registry.mirror]]\nlocation = 'mirror.example'\n")
	if got := n.Runtimes(); !slices.Equal(got, []nodeconfig.Runtime{nodeconfig.Podman}) {
		t.Errorf("found %v", got)
	}
	if got := n.pullSources("quay.io/a", "1"); !slices.Equal(got, []string{"mirror.example/a", "quay.io/a"}) {
		t.Errorf("the mirrors are %v", got)
	}
}

func TestTheVerdictFollowsPodmansVersion(t *testing.T) {
	const own = "/.config/containers/registries.conf"
	older, newer := nodeconfig.PodmanVersions{Older: true}, nodeconfig.PodmanVersions{Newer: true}
	for _, c := range []struct {
		versions   nodeconfig.PodmanVersions
		file, note string
		lost       bool
	}{
		{older, "/home/ann" + own, "/home/ann" + own + " hides", false},
		{older, "/root" + own, "/root" + own + " hides", false},
		{older, "/var/lib/ci" + own, "/var/lib/ci" + own + " hides", false},
		{nodeconfig.PodmanVersions{}, "/home/ann" + own, "before podman 6", false},
		{newer, "/home/ann" + own, "skerry.conf count", false},
		{older, "/home/ann" + own + ".d/a.conf", "a.conf count", true},
		{newer, "/home/ann" + own + ".d/a.conf", "skerry.conf count", false},
		{older, "/usr/share/containers/registries.conf.d/z.conf", "", false},
		{older, "/etc/containers/registries.rootful.conf.d/skerry.conf", "", false},
	} {
		n := newNode(t)
		n.write("/etc/passwd", "ci:x:900:900::/var/lib/ci:/bin/sh\n")
		n.write(c.file, "[[registry]]\nlocation = 'quay.io'\n")

		v := n.Judge(n.fit(oneNode(), nodeconfig.Podman), nodeconfig.Program{Podman: c.versions})
		got := strings.Join(v.Notes, "\n")
		if v.NoEffect != "" || v.Bypassed != c.lost || len(v.Notes) != min(len(c.note), 1) || !strings.Contains(got, c.note) {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}
