package nodeconfig_test

import (
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestEachCatalogGetsItsOwnValidName(t *testing.T) {
	long := "team/" + strings.Repeat("x", 60)
	site := threeNodes()
	site.Catalogs = []string{
		"old/catalog:v1.0", "new/catalog:v1.0", "old/catalog:V1_0", "a/b:c_", long + ":1", long + ":2",
		"a/b@sha256:" + strings.Repeat("1", 64),
	}
	site.ClusterCatalogs = site.Catalogs
	valid := regexp.MustCompile(`(?m)^ +name: ([a-z][a-z0-9-]{0,61}[a-z0-9])$`)
	names := map[string]bool{}
	for doc := range strings.SplitSeq(string(site.Plan(nodeconfig.OpenShift).Files[0].Content), "---\n") {
		if !strings.Contains(doc, "Catalog") {
			continue
		}
		name := valid.FindStringSubmatch(doc)
		if name == nil || (name[1] == "skerry-catalog-v1-0") != strings.Contains(doc, site.Catalogs[0]) {
			t.Fatalf("wrong name:\n%s", doc)
		}
		if strings.Contains(doc, "@") == strings.Contains(strings.ToLower(doc), "interval") {
			t.Errorf("tags must be polled, and digests not:\n%s", doc)
		}
		names[name[1]] = true
	}
	if len(names) != len(site.Catalogs) {
		t.Errorf("the names are %v", names)
	}
}

func TestNoTagMirrorLeadsADefaultSourceToAFilteredCatalog(t *testing.T) {
	const host, index = "registry.redhat.io", "redhat/redhat-operator-index"
	for image, want := range map[string]bool{host + "/" + index: true, index: true, host + "/team/index": false} {
		site := threeNodes()
		site.Upstreams = []nodeconfig.Upstream{{Name: host, Registry: host}}
		site.FilteredCatalogs = []string{image + ":v4.20"}
		digests, tags, _ := strings.Cut(string(site.Plan(nodeconfig.OpenShift).Files[0].Content), "ImageTagMirrorSet")
		if rule := "source: " + host + "/"; strings.Contains(digests, rule) != want || strings.Contains(tags, rule) {
			t.Errorf("%s:\n%s%s", image, digests, tags)
		}
	}
}
