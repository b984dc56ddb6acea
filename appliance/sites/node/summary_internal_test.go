package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/api/problem"
)

func TestTheStatusNamesOldSites(t *testing.T) {
	sum := new(api.SitesSummary)
	countSites(sum, []api.SiteStatus{
		{Name: "mine", Version: "1.10.0"}, {Name: "ship", Version: api.OldestRelease}, {Name: "unseen"},
	}, time.Now())

	all := health.OfFields(api.Status{Sites: sum}, time.Now())
	namesMine := func(p problem.Problem) bool {
		return p.Reason == problem.SitesTooOld && strings.Contains(p.Text, "Upgrade mine to")
	}
	if !slices.ContainsFunc(all, namesMine) {
		t.Errorf("the problems are %+v", all)
	}
}
