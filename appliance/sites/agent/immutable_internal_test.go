package agent

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

// protectTags replaces the tag rules of the site.
func (w *world) protectTags(pattern string) {
	w.t.Helper()
	w.must(w.Meta.SetTagRules(w.t.Context(), []meta.TagRule{{Repositories: "app", Tags: pattern}}, "ann"))
}

func TestAProtectedOldTagDoesNotStopARollout(t *testing.T) {
	w := newWorld(t)
	w.protectTags("v*")
	w.want("old=4 stable=1 v1=1")
	w.is(w.want("stable=2 v2=2"), "Ready", `app:v1 is immutable by rule "app" "v*"`, "stable=2 v1=1 v2=2")
	w.is(w.want("stable=3 v3=3"), "Ready", "(and 1 more)", "stable=3 v1=1 v2=2 v3=3")
	w.protectTags("none")
	w.is(w.want("stable=3 v3=3"), "Ready", "", "stable=3 v3=3")
	if all, _ := w.Meta.StoredManifests("app", false); len(all) != 1 {
		t.Errorf("the site has %d images, want 1", len(all))
	}
}

func TestProtectedLeftoversDoNotFillTheLedger(t *testing.T) {
	w := newWorld(t)
	w.protectTags("v*")
	var old strings.Builder
	for n := range immutableMax + 2 {
		fmt.Fprintf(&old, "v%04d=1 ", n)
	}
	w.want(old.String())
	w.want("new=2")
	l, err := w.ledger()
	w.must(err)
	if n := len(l.Progress["base/"].Leftovers); n != immutableMax {
		t.Errorf("the ledger has %d leftovers, want %d", n, immutableMax)
	}
}

func TestAWithdrawalOfAProtectedTagFailsAndRemovesTheOtherTags(t *testing.T) {
	w := newWorld(t)
	w.protectTags("v*")
	w.want("a=1 b=2 v1=1")
	w.state.Counter++
	w.state.Withdrawals = []api.Withdrawal{{ID: "x", Repository: "app", Digest: image("a=1").Digest}}
	w.must(w.storeState(t.Context(), "ship", w.state, nil))
	p, _ := w.pass(t.Context())
	w.is(p.status(), "Failed", "skerry tag unprotect", "b=2 v1=1")
	shown, err := w.Status(t.Context())
	w.must(err)
	w.is(shown, "Failed", "skerry tag unprotect", "b=2 v1=1")
	w.protectTags("none")
	w.is(w.want("a=1 b=2 v1=1", w.state.Withdrawals...), "Ready", "", "b=2")
}

func TestOnlyARuleForTheRepositoriesOfRolloutsGetsAWarning(t *testing.T) {
	w := newWorld(t)
	warns := func(pattern string) bool {
		ctx := outcome.WithWarnings(t.Context())
		w.WarnAboutRule(ctx, meta.TagRule{Repositories: pattern, Tags: "v*"})
		return len(outcome.Warnings(ctx)) > 0
	}
	if !warns("local") {
		t.Error("no warning before the first rollout")
	}
	w.want("a=1")
	if !warns("a*") || warns("local") {
		t.Errorf("warning for a*: %t, for local: %t", warns("a*"), warns("local"))
	}
	_, err := w.leave(t.Context())
	w.must(err)
	if warns("a*") {
		t.Error("a warning at a registry that is not a site")
	}
}
