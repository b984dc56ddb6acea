package manual_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/manual"
)

func TestReleasedReferencesKeepWorking(t *testing.T) {
	for _, paragraph := range paragraphs(t, "testdata/released.txt") {
		names := strings.Fields(paragraph)
		for _, anchor := range append(names[1:], "") {
			if err := openPart(manual.Locate(names[0] + "#" + anchor)); err != nil {
				t.Errorf("%s#%s needs a line in aliases.txt: %v", names[0], anchor, err)
			}
		}
	}
}

func TestAliasesLeadFromFormerToPresentNames(t *testing.T) {
	for line := range strings.Lines(strings.Join(paragraphs(t, "aliases.txt"), "\n")) {
		former, target, _ := strings.Cut(strings.TrimSpace(line), " ")
		if resolve(former) == nil {
			t.Errorf("the alias %s hides a page or a section", former)
		}
		if err := resolve(target); err != nil {
			t.Errorf("%s: %v", former, err)
		}
	}
}

func TestLocate(t *testing.T) {
	for reference, want := range map[string]string{
		"backup#xyzzy":                 "backup#xyzzy",
		"troubleshooting.md#cluster":   "problems#cluster",
		"harbor":                       "migration#migrate-from-harbor",
		"harbor#xyzzy":                 "migration#migrate-from-harbor",
		"kubernetes-drains#move-a-pod": "kubernetes-operate#move-a-pod",
		"adr/0134-embed-the-manual":    "architecture#design-decisions",
		"packaging/proxies/nginx.conf": "packaging/proxies/nginx.conf#",
	} {
		if page, anchor := manual.Locate(reference); page+"#"+anchor != want {
			t.Errorf("%s leads to %s#%s, want %s", reference, page, anchor, want)
		}
	}
}
