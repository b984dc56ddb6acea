package api

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// RequestsFile returns the answer to [ReadyRequest.Requested] as a list for skerry bundle create. All lines are
// comments, so that no script can take the request of a machine into a bundle.
func (r Readiness) RequestsFile() []byte {
	text := []byte("## Clients chose these names, so check each one. Remove the # before the images that you want.\n")
	for _, remark := range slices.Concat(r.Problems, r.Notes) {
		text = fmt.Appendf(text, "## %s\n", plain.Line(remark))
	}
	for _, m := range r.Missing {
		about := strings.Join(m.NeededBy, "; ")
		if m.Reason != ReasonAbsent {
			about += " (" + m.Reason + ")"
		}
		text = fmt.Appendf(text, "# %s   # %s\n", plain.Line(m.Name), plain.Line(about))
	}
	return text
}
