package nodeconfig_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const policyJSON, registriesD = "/etc/containers/policy.json", "/etc/containers/registries.d/"

func requiring(scope, kind string) string {
	return fmt.Sprintf(`{"transports": {"docker": {%q: [{"type": %q}]}}}`, scope, kind)
}

func oneNode() nodeconfig.Site {
	s := threeNodes()
	s.Endpoints, s.Upstreams = s.Endpoints[:1], s.Upstreams[:1]
	return s
}

// fit installs the machine's own plan twice. The second run must change nothing.
func (n node) fit(s nodeconfig.Site, r nodeconfig.Runtime) (p nodeconfig.Plan) {
	n.t.Helper()
	for run := range 2 {
		var err error
		if p, err = n.Plan(s, r); err != nil {
			n.t.Fatal(err)
		}
		if changed := n.said(n.Install(p, nil)); run > 0 && changed != "" {
			n.t.Errorf("the second run says %s", changed)
		}
	}
	return p
}

func (n node) mirrors(repository string) bool {
	return strings.HasPrefix(n.pullSources(repository, "1")[0], "a.example:5000/"+repository)
}

func TestOnlyImagesWithReachableSignaturesGetTheMirror(t *testing.T) {
	gpg, cosign := requiring("quay.io/team", "signedBy"), requiring("quay.io/team", "sigstoreSigned")
	const exception = `{"default": [{"type": "signedBy"}], "transports": {"docker": {"quay.io/team": [{}]}}}`
	for name, c := range map[string]struct {
		policy, sources string
		team, others    bool   // whether these get the mirror first
		settingIn       string // the file that gets the setting for attachments
	}{
		"no signatures":        {"{}", "", true, true, ""},
		"GPG for a namespace":  {gpg, "", false, true, ""},
		"GPG for an image":     {requiring("quay.io/team/app:1", "signedBy"), "", false, true, ""},
		"GPG for a domain":     {requiring("*.io", "signedBy"), "", false, false, ""},
		"GPG elsewhere":        {requiring("quay.io.example", "signedBy"), "", true, true, ""},
		"GPG with exception":   {exception, "", true, false, ""},
		"GPG for the mirror":   {gpg, "docker: {a.example:5000: {lookaside: 'file:///a'}}", true, true, ""},
		"cosign":               {cosign, "docker: {quay.io: {use-sigstore-attachments: true}}", true, true, "skerry.yaml"},
		"cosign for all":       {cosign, "default-docker: {use-sigstore-attachments: true}", true, true, ""},
		"the host has a file":  {cosign, "docker: {a.example:5000: {lookaside-staging: a}}", true, true, "site.yaml"},
		"attachments are off":  {cosign, "docker: {a.example:5000: {use-sigstore-attachments: false}}", false, true, ""},
		"cosign and lookaside": {cosign, "docker: {quay.io: {lookaside: 'file:///a'}}", false, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.write(policyJSON, c.policy)
			n.write(registriesD+"site.yaml", c.sources)
			before := n.etc()
			p := n.fit(oneNode(), nodeconfig.Podman)
			team, others := n.mirrors("quay.io/team/app"), n.mirrors("quay.io/other/app")
			if team != c.team || others != c.others || (len(p.Problems) == 0) != (team && others) {
				t.Errorf("mirrored: team %t, others %t; problems %q", team, others, p.Problems)
			}
			if all := n.pullSources("quay.io/team/app", "1"); !slices.Contains(all, "a.example:5000/quay.io/team/app") {
				t.Errorf("behind an air gap, none of %q has the image", all)
			}
			for _, file := range []string{"site.yaml", "skerry.yaml"} {
				if text := n.etc()[registriesD+file]; (text != before[registriesD+file]) != (file == c.settingIn) {
					t.Errorf("%s is %q", file, text)
				}
			}
			n.want(policyJSON, c.policy)
			if n.remove(nodeconfig.Podman); !maps.Equal(before, n.etc()) {
				t.Errorf("after the removal: %q", n.etc())
			}
		})
	}
}

func TestAHostInAUsersFileIsNotNamedAgain(t *testing.T) {
	n := newNode(t)
	n.write(policyJSON, requiring("quay.io", "sigstoreSigned"))
	n.write("/home/ann/.config/containers/registries.d/a.yaml", "docker: {a.example:5000: {}}")
	n.fit(oneNode(), nodeconfig.Podman)
	n.want(registriesD+"skerry.yaml", "docker:\n  a.example:5000/quay.io:\n    use-sigstore-attachments: true\n")
}

func TestSignaturesNeverDropANeededMirror(t *testing.T) {
	for _, why := range []string{"mirrored", "offline", "no fallback"} {
		n, site := newNode(t), oneNode()
		site.Upstreams[0].Offline, site.Upstreams[0].NoFallback = why == "offline", why == "no fallback"
		if why == "mirrored" {
			n.install(site, nodeconfig.Podman)
		}
		n.write(policyJSON, requiring("quay.io/team", "signedBy"))
		if p := n.fit(site, nodeconfig.Podman); len(p.Problems) != 1 || !n.mirrors("quay.io/team/app") {
			t.Errorf("%s: problems %q, files %q", why, p.Problems, n.etc())
		}
	}
}

func TestOwnSourcesRemainTheFallback(t *testing.T) {
	n, site := newNode(t), oneNode()
	n.write("/etc/containers/registries.conf",
		"[[registry]]\nprefix = 'quay.io'\nlocation = 'moved.example'\n[[registry.mirror]]\nlocation = 'own.example'\n")
	want := []string{"a.example:5000/quay.io/app", "own.example/app", "moved.example/app", "quay.io/app"}
	for _, site.Upstreams[0].NoFallback = range []bool{false, true} {
		n.fit(site, nodeconfig.Podman)
		if got := n.pullSources("quay.io/app", "1"); !slices.Equal(got, want) {
			t.Errorf("the sources are %q, want %q", got, want)
		}
		want = want[:1]
	}
}
