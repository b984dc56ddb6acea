package declare

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
)

func TestAReloadReportsSlowWorkAsUnfinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live := new(config.Live)
		live.Set(config.Config{ObjectsDir: "objects", SiteJoinFile: "join"})
		s := &Syncer{Cluster: new(cluster.Cluster)}
		d, j := NewDirectory(s, live), NewJoinFile(s, live, nil, nil) // neither runs, so neither replies

		for range 2 { // the second reload finds the requests of the first
			ctx := outcome.WithWarnings(t.Context())
			report, err := Reload(ctx, d, j)
			if err != nil || len(report.Unfinished) != 2 || !slices.Equal(report.Unfinished, outcome.Unfinished(ctx)) {
				t.Errorf("report %+v, warnings %q, error %v", report, outcome.Warnings(ctx), err)
			}
		}
	})
}

func TestAReloadOfAnIsolatedNodeWaitsForNoJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		live := new(config.Live)
		live.Set(config.Config{Isolated: true, SiteJoinFile: "join"})
		j, began := NewJoinFile(nil, live, nil, nil), time.Now()
		for range 2 {
			report, err := Reload(t.Context(), NewDirectory(nil, live), j)
			if err != nil || len(report.Unfinished) > 0 || time.Since(began) > 0 {
				t.Errorf("after %v: report %+v, error %v", time.Since(began), report, err)
			}
		}
	})
}
