package centre

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
)

// enrolAgain gives ship a new token, and lets it join.
func (w world) enrolAgain() {
	w.Fingerprint = func() string { return "" }
	_, err := w.Token(w.t.Context(), api.SiteTokenRequest{Site: "ship", Replace: true})
	w.must(err)
	l, err := loginKind.Get(w.Meta.DB, "", "ship")
	w.must(err)
	l.SecretHash = sites.HashSecret(shipSecret)
	w.must(loginKind.PutCompressed(w.t.Context(), w.Meta, "", "ship", l))
}

// learns checks the repositories of the withdrawals that ship gets.
func (w world) learns(want string) sites.State {
	w.t.Helper()
	state := w.sync(sites.Report{})
	var repos []string
	for _, withdrawal := range state.Withdrawals {
		repos = append(repos, string(withdrawal.Repository))
	}
	if got := strings.Join(repos, " "); got != want {
		w.t.Errorf("the site learns the withdrawals of %q, want %q", got, want)
	}
	return state
}

func TestASiteLearnsOnlyTheWithdrawalsOfItsRepositories(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.release("1.0 1.1 secret:1 secret:2")
		w.withdraws("secret:1", "")
		w.enrolAgain()
		leaked := w.learns("secret").Withdrawals // an earlier release has enrolled the site

		w.must(loginKind.Delete(w.t.Context(), w.Meta, "", "ship"))
		w.enrolAgain()
		before := w.learns("")
		w.withdraws("secret:2", "")
		index, _ := w.Meta.Position()
		if after := w.learns(""); after.State != before.State {
			w.t.Error("the withdrawal of another repository has changed the state")
		}
		if now, _ := w.Meta.Position(); now != index {
			w.t.Error("a sync without news has written to the log")
		}

		w.must(w.Meta.DeleteResource(w.t.Context(), resource.RolloutKind, "", "base"))
		w.enrolAgain()
		w.withdraws("app:1.1", "")
		w.sync(sites.Report{State: w.learns("app").State})
		if row, err := w.Site(w.t.Context(), "ship"); err != nil || row.State != api.StateReady {
			w.t.Errorf("the row is %+v, %v", row, err)
		}

		w.sync(sites.Report{Withdrawals: []api.Withdrawal{{Repository: "secret", Digest: before.State}}})
		w.learns("app")
		w.sync(sites.Report{Withdrawals: leaked})
		w.learns("secret secret app")
		w.must(w.sweep(w.t.Context()))
		if all, err := scopeKind.List(w.Meta.DB); len(all) != 1 {
			w.t.Errorf("%d scopes are stored: %v", len(all), err)
		}
	})
}
