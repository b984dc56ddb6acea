package nodeconfig_test

import (
	"bytes"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const (
	components  = "quay.io/openshift-release-dev/ocp-v4.0-art-dev"
	components5 = "quay.io/openshift-release-dev/ocp-v5.0-art-dev"
)

func release(repository string, places ...string) []nodeconfig.Release {
	return []nodeconfig.Release{{Repository: repository, Components: map[string][]string{components: places}}}
}

// Tags never lead to the other names, and the rules for releases have no policy, although their upstream is offline.
func TestPlansForReleasesUnderOtherNames(t *testing.T) {
	site := threeNodes()
	site.Endpoints, site.Upstreams[0].Offline = site.Endpoints[:2], true
	site.Releases = release("openshift/release-images", "openshift/release")
	site.ClusterCatalogs = site.Catalogs
	for _, r := range []nodeconfig.Runtime{nodeconfig.OpenShift, nodeconfig.InstallConfig} {
		golden(t, "testdata/releases-"+string(r)+".txt", describe(site.Plan(r)))
	}
}

// A changed mirror set drains the nodes of a cluster.
func TestCachedReleasesInReachChangeNoMirrorSet(t *testing.T) {
	const release4, art = "openshift-release-dev/ocp-release", "openshift-release-dev/ocp-v4.0-art-dev"
	for name, c := range map[string]struct {
		registry string
		releases []nodeconfig.Release
	}{
		"in the cache":             {"quay.io", release("far/"+release4, "far/"+art)},
		"without components":       {"quay.io", release("far/" + release4)},
		"without the host":         {"quay.io", release(release4, art)},
		"of an unnamed upstream":   {"ghcr.io", release("openshift/release-images", "openshift/release")},
		"with an unreadable layer": {"quay.io", []nodeconfig.Release{{Repository: "openshift/release-images"}}},
	} {
		site := threeNodes()
		site.Named, site.Upstreams = true, []nodeconfig.Upstream{{Name: "far", Registry: c.registry}}
		want := describe(site.Plan(nodeconfig.OpenShift))
		site.Releases = c.releases
		site.Releases[0].Cached = true
		if got := describe(site.Plan(nodeconfig.OpenShift)); !bytes.Equal(got, want) {
			t.Errorf("a release %s changes the plan:\n%s", name, got)
		}
	}
}

func TestTheRulesForLoadedReleasesJoinOldSetsAndNeverChange(t *testing.T) {
	const images = "quay.io/openshift-release-dev/ocp-release"
	site := threeNodes()
	site.Releases = release(images, components)
	first := describe(site.Plan(nodeconfig.OpenShift))
	for _, source := range []string{images, components} {
		if n := bytes.Count(first, []byte("source: "+source+"\n")); n != 2 {
			t.Errorf("%s has %d rules, want one for digests and one for tags", source, n)
		}
	}
	site.Releases[0].Components = map[string][]string{components5: {components5}}
	if got := describe(site.Plan(nodeconfig.OpenShift)); !bytes.Equal(got, first) {
		t.Errorf("the next major version changes the plan:\n%s", got)
	}
}

func TestInstallConfigNamesOpenShift4And5ForACache(t *testing.T) {
	const images = "quay.io/openshift-release-dev/ocp-release"
	only5 := []nodeconfig.Release{{Repository: images, Components: map[string][]string{components5: {components5}}}}
	for _, releases := range [][]nodeconfig.Release{nil, release(images), only5} {
		site := threeNodes()
		site.Releases = releases
		got := describe(site.Plan(nodeconfig.InstallConfig))
		if bytes.Count(got, []byte("- a.example:5000/quay.io/openshift-release-dev/ocp-")) != 3 {
			t.Errorf("with the releases %v:\n%s", releases, got)
		}
	}
}

func TestCatalogsOfOldVersionsGetNoClusterCatalog(t *testing.T) {
	for tag, want := range map[string]bool{
		"v4.9": false, "v4.17": false, "4.12-20260101": false, "v4.18": true, "v4.100": true, "v5.0": true, "latest": true,
	} {
		site := threeNodes()
		site.ClusterCatalogs = []string{"team/index:" + tag}
		site.Catalogs = site.ClusterCatalogs
		if got := bytes.Contains(describe(site.Plan(nodeconfig.OpenShift)), []byte("ClusterCatalog")); got != want {
			t.Errorf("%s: a ClusterCatalog is printed: %t", tag, got)
		}
	}
}

func TestTheComponentsInAnArchiveCanBeOfOpenShift4Or5(t *testing.T) {
	if got := nodeconfig.ReleaseSources("openshift/release"); !slices.Equal(got, []string{components, components5}) {
		t.Errorf("the sources are %q", got)
	}
}
