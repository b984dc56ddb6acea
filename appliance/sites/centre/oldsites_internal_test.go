package centre

import (
	"reflect"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

func TestAnOldSiteIsNamedAndGetsTheSameState(t *testing.T) {
	for version, tooOld := range map[string]bool{"1.9.0": true, "1.10.0+gabc": true, api.OldestRelease: false} {
		withRollout(t, `{"repository":"app"}`, func(w world) {
			image := w.release("1 2")
			usual := w.sync(sites.Report{}).DesiredState
			if got := w.sync(sites.Report{Version: version}).DesiredState; !reflect.DeepEqual(got, usual) {
				w.t.Errorf("%s gets %+v, want %+v", version, got, usual)
			}

			w.confirmState(sites.Report{Version: version})
			row, err := w.Site(w.t.Context(), "ship")
			w.must(err)
			if strings.Contains(row.Problem, "runs "+version) != tooOld || row.State != api.StateReady {
				w.t.Errorf("%s is %s, with the problem %q", version, row.State, row.Problem)
			}

			copies, err := w.Copies(w.t.Context(), []api.AffectedImage{{Repository: "app", Digest: image}})
			w.must(err)
			if len(copies) != 1 || copies[0].TooOld != tooOld {
				w.t.Errorf("%s has the copies %+v", version, copies)
			}

			result, err := w.Withdraw(w.t.Context(), api.WithdrawRequest{Image: "app:2"})
			w.must(err)
			if strings.Contains(strings.Join(result.Warnings, " "), "keep the image: ship") != tooOld {
				w.t.Errorf("with %s, a withdrawal warns %q", version, result.Warnings)
			}
		})
	}
}
