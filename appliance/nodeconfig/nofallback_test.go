package nodeconfig_test

import (
	"reflect"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestNoFallbackHasTheFilesOfAnOfflineUpstream(t *testing.T) {
	closed, offline := threeNodes(), threeNodes()
	closed.Upstreams[1].NoFallback, offline.Upstreams[1].Offline = true, true
	remedies := map[nodeconfig.Runtime]string{
		nodeconfig.Docker: "firewall", nodeconfig.K3s: "--disable-default", nodeconfig.RKE2: "--disable-default",
	}
	for _, r := range nodeconfig.Runtimes() {
		p := closed.Plan(r)
		notes := strings.Join(p.Notes, "\n")
		if !reflect.DeepEqual(p.Files, offline.Plan(r).Files) || !strings.Contains(notes, remedies[r]) ||
			!strings.Contains(notes, "stops pushes") ||
			!strings.Contains(notes, "r.team.example:5443 fail while this registry is down") {
			t.Errorf("%s:\n%s", r, describe(p))
		}
	}
}

// The Machine Config Operator rejects two policies for one source, and the installer's sets have none.
func TestNoFallbackNamesTheRulesForReleases(t *testing.T) {
	site := threeNodes()
	site.Upstreams = site.Upstreams[:1]
	site.Upstreams[0].NoFallback = true
	site.Releases = []nodeconfig.Release{{
		Repository: "ocp/release", Components: map[string][]string{"quay.io/okd/scos-content": {"ocp/parts"}},
	}}
	text := string(describe(site.Plan(nodeconfig.OpenShift)))
	if strings.Count(text, "NeverContactSource") != 2 || !strings.Contains(text, "releases keep their fallback") {
		t.Error(text)
	}
}
