package manual

import (
	_ "embed"
	"strings"
)

//go:embed aliases.txt
var aliasTable string

// Locate returns the page and the anchor for a reference, which may be from an earlier release. An unknown reference is
// only split.
func Locate(reference string) (page, anchor string) {
	page, anchor, _ = strings.Cut(reference, "#")
	aliases := Aliases(page)
	target, found := aliases[anchor]
	if !found {
		target, found = aliases[""]
	}
	if found {
		page, anchor, _ = strings.Cut(target, "#")
	}
	return page, anchor
}

// Aliases returns the present references for the former anchors of a page. If the page itself is gone, the anchor ""
// has its successor.
func Aliases(page string) map[string]string {
	page, _, _ = strings.Cut(strings.TrimSuffix(page, ".md"), "/") // the alias of a directory covers its pages
	aliases := map[string]string{}
	for _, line := range tableLines(aliasTable) {
		former, target, _ := strings.Cut(line, " ")
		if name, anchor, _ := strings.Cut(former, "#"); name == page {
			aliases[anchor] = target
		}
	}
	return aliases
}
