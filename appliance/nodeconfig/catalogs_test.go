package nodeconfig_test

import (
	"regexp"
	"slices"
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

func TestACatalogWithItsHostTakesOverTheSource(t *testing.T) {
	const name, full = "redhat/index:v1", "r.test/redhat/index:v1"
	for _, c := range []struct {
		catalogs []string
		first    string // the image of the source without a hash
		count    int
	}{
		{[]string{name, full}, full, 1},
		{[]string{full, name}, full, 1},
		{[]string{"mirror/" + name, full}, full, 1},
		{[]string{"to/" + name, "to/" + full}, "to/" + full, 1},
		{[]string{name, "team/index:v1", full}, full, 2},
		{[]string{name, "team/" + full}, name, 2},
		{[]string{"a/" + name, "b/" + name, full}, "a/" + name, 3},
	} {
		site := threeNodes()
		site.Catalogs, site.ClusterCatalogs = c.catalogs, c.catalogs
		text := string(site.Plan(nodeconfig.OpenShift).Files[0].Content)
		first := regexp.MustCompile(`(?s)name: skerry-index-v1\n.*?image: [^/]+/(\S+)`).FindStringSubmatch(text)
		priorities := slices.Compact(regexp.MustCompile(`priority: \d+`).FindAllString(text, -1))
		if first == nil || first[1] != c.first || len(priorities) != c.count {
			t.Errorf("%v:\n%s", c.catalogs, text)
		}
	}
}

func TestNotesSayWhichDeletionChangesASource(t *testing.T) {
	for second, want := range map[string]string{
		"b/index:v1":        "If you delete a/index:v1, its name passes",
		"r.test/a/index:v1": "If you delete only r.test/a/index:v1, the source returns",
	} {
		site := threeNodes()
		site.Catalogs = []string{"a/index:v1", second}
		if notes := strings.Join(site.Plan(nodeconfig.OpenShift).Notes, "\n"); !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}

func TestTheNoteAboutPrioritiesSaysWhatToDelete(t *testing.T) {
	site := threeNodes()
	site.Catalogs = []string{"a/index:v4.19", "a/index:v4.20"}
	site.ClusterCatalogs = site.Catalogs
	notes := strings.Join(site.Plan(nodeconfig.OpenShift).Notes, "\n")
	if !strings.Contains(notes, "skerry rm") || !strings.Contains(notes, "skerry-index-v4-19 (a/index:v4.19)") {
		t.Errorf("the notes are:\n%s", notes)
	}
}
