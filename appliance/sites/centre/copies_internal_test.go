package centre

import (
	"fmt"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
)

// hasCopies checks the sites that have an image of app. A question mark follows those that only may have it.
func (w world) hasCopies(d digest.Digest, want string) {
	w.t.Helper()
	copies, err := w.Copies(w.t.Context(), []api.AffectedImage{{Repository: "app", Digest: d}})
	w.must(err)
	var names []string
	for _, c := range copies {
		if !c.Reported {
			c.Site += "?"
		}
		names = append(names, c.Site)
	}
	if got := strings.Join(names, " "); got != want {
		w.t.Errorf("the copies are at %q, want %q", got, want)
	}
}

// confirmState lets the site report that it has the present state. The other fields of r are kept.
func (w world) confirmState(r sites.Report) {
	state := w.sync(sites.Report{})
	base := state.Rollouts[0]
	r.State, r.Seen = state.State, state.Epoch
	r.Rollouts = []sites.RolloutReport{{Name: base.Name, Revision: base.Revision, Attached: base.Attached}}
	w.sync(r)
}

func TestASiteHasACopyUntilItsReportRulesThatOut(t *testing.T) {
	withRollout(t, `{"repository":"app"}`, func(w world) {
		w.put(resource.SiteKind, "unjoined", `{"metadata":{"name":"unjoined"}}`)
		bad := w.release("stable")
		w.hasCopies(bad, "ship?")
		w.hasCopies(digest.FromString("never sent"), "")
		w.confirmState(sites.Report{})
		w.hasCopies(bad, "ship")
		w.release("stable")
		w.hasCopies(bad, "ship")
		for n := range 2 * revisionsKept { // the centre forgets the revision of the silent site
			w.release(fmt.Sprint("v", n))
		}
		w.hasCopies(bad, "ship?")
		for _, keeping := range []sites.Report{
			{Notes: []string{"app:stable@" + bad.String() + " stays: pods use it"}},
			{Kept: api.SiteKept{Leftovers: []string{"app:old"}, LeftoverCount: 1}},
			{Kept: api.SiteKept{Leftovers: []string{"other:1"}, LeftoverCount: 2}},
			{Paused: true},
		} {
			w.confirmState(keeping)
			w.hasCopies(bad, "ship?")
		}
		w.confirmState(sites.Report{Kept: api.SiteKept{Leftovers: []string{"other:1"}, LeftoverCount: 1}})
		w.hasCopies(bad, "")
	})
}
