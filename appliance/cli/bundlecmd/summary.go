package bundlecmd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// The summary of a bundle lists at most taggedShown tags. It lists images without tags only up to pinnedShown, because
// releases and operators have hundreds.
const taggedShown, pinnedShown = 30, 10

// printContents prints the summary of a bundle.
func printContents(w io.Writer, c bundle.Contents) {
	lines := slices.Concat(c.Remarked, c.Tagged[:min(len(c.Tagged), taggedShown)])
	if more := len(c.Tagged) - taggedShown; more > 0 {
		lines = append(lines, cmdutil.Count(more, "more tag"))
	}
	if len(c.Pinned) <= pinnedShown {
		lines = append(lines, c.Pinned...)
	} else {
		lines = append(lines, countByNamespace(c.Pinned)...)
	}
	if c.Attachments > 0 {
		lines = append(lines, cmdutil.Count(c.Attachments, "attachment")+", such as signatures")
	}
	if len(c.Tagged) > taggedShown || len(c.Pinned) > pinnedShown {
		lines = append(lines, bundle.IndexName+" lists all images")
	}
	for _, line := range lines {
		cmdutil.Row(w, "", line)
	}
}

// countByNamespace returns one line for all images whose names share their first two elements.
func countByNamespace(pinned []string) (lines []string) {
	counts := map[string]int{}
	for _, name := range pinned {
		repository, _, _ := strings.Cut(name, "@")
		elements := strings.Split(repository, "/")
		counts[strings.Join(elements[:min(len(elements), 2)], "/")]++
	}
	for _, namespace := range slices.Sorted(maps.Keys(counts)) {
		lines = append(lines, fmt.Sprintf("%s by digest in %s", cmdutil.Count(counts[namespace], "image"), namespace))
	}
	return lines
}
