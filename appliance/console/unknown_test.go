package console_test

import (
	"regexp"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestUnmeasuredValuesAreUnknown(t *testing.T) {
	w, as := team(t)
	tags := regexp.MustCompile(`(\s|<[^>]*>)+`)
	shows := func(page, want string) {
		t.Helper()
		_, text, _ := as["admin"].get("/console/" + page)
		if text = tags.ReplaceAllString(text, " "); !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("%s lacks %q: %s", page, want, text)
		}
	}
	w.members = cluster()
	w.members[1].Free, w.members[1].FreeUnknown = 0, true
	shows("", "Draining unknown .* Unreachable unknown")
	shows("nodes/", "Draining Votes unknown unknown .* Corrupt here 0")
	shows("disk/", "70% of 100 B in use; unknown on 2 other nodes")

	w.status.Partial, w.status.Unknown = true, []string{"the disk hangs"}
	shows("nodes/", "Layers and manifests unknown Corrupt here unknown")
	shows("disk/", "is unknown: the disk hangs")
	shows("upstreams/", "is unknown: the disk hangs")

	w.status.Cluster = &api.ClusterStatus{Nodes: 3, Uncounted: true}
	shows("nodes/", "On no node unknown")
}
