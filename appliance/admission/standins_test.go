package admission_test

import (
	"maps"
	"testing"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A stand-in that a pull gates, but the scanning node skips, would wait forever.
func TestEachGatedStandInGetsAVerdict(t *testing.T) {
	upstreams := map[string]resource.Upstream{
		"quay": {Name: "quay", Registry: "quay.io", PlainNames: new(true)},
		"hub":  {Name: "hub", Registry: "docker.io", PlainNames: new(true)},
	}
	for _, pattern := range []string{
		"quay/*", "quay.io/a/b", "qua?.io/a/*", "*.io/*", "q*/b", "hub/library/*", "docker.io/library/web", "docker.io/*",
	} {
		gate, gated := meta.Gate{pattern}, 0
		judged := admission.StandIns(gate, maps.All(upstreams))
		for _, repo := range []meta.RepoName{
			"a/b", "b", "web", "library/web", "quay.io-443/a/b", "index.docker.io/web", "index.docker.io-443/library/web",
		} {
			others := []meta.RepoName{meta.RepoName(naming.Usual(string(repo)))}
			for _, u := range upstreams {
				others = append(others, admission.VendorNames(u, repo)...)
			}

			for _, other := range others {
				if !gate.Covers(other) {
					continue
				}
				if gated++; !judged.Covers(repo) && !gate.Covers(repo) {
					t.Errorf("%s covers %s, but %s is not among %q", pattern, other, repo, judged)
				}
			}
		}
		if gated == 0 {
			t.Errorf("%s covers no example", pattern)
		}
	}

	if judged := admission.StandIns(meta.Gate{"prod/*"}, maps.All(upstreams)); len(judged) > 0 {
		t.Errorf("a gate for own images has the stand-ins %q", judged)
	}
}
