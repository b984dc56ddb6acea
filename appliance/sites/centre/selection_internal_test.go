package centre

import (
	"fmt"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

const newestOne = `{"repository":"app","newest":1}`

func TestStrayTagsNeverReplaceTheHighestVersion(t *testing.T) {
	for _, c := range []struct{ order, pushes, want, resumed string }{
		{"", "1.0 2.0 1.1", "1.1 2.0", ""},
		{"", "8 10 9", "10 9", ""},
		{"", "1234567 abc def", "abc def", ""},
		{"", "1.0 1.1 pr-17 cache", "1.1 pr-17 Waiting", "cache pr-17"},
		{"", "1.0 1.1 1234567 2345678", "1.1 1234567 Waiting", "1234567 2345678"},
		{"", "2.0 latest 1.1", "2.0 latest Waiting", "1.1 latest"},
		{"", "1.0 latest 1.1", "1.1 latest", ""},
		{"version", "1.0 1.1 pr-17 1234567 2026-01-02", "1.0 1.1", ""},
		{"version", "1.0.0 1.1.0 1.2.0,1.2,1,latest", "1.1.0 1.2 1.2.0", ""},
		{"version", "latest", "Degraded", ""},
		{"pushed", "3.0 2.0 1.0,latest", "1.0 2.0 latest", ""},
		{"pushed", "a,b,c,d,e f g", "f g", ""},
	} {
		t.Run(c.order+" "+c.pushes, func(t *testing.T) {
			withRollout(t, fmt.Sprintf(`{"repository":"app","newest":2,"order":%q}`, c.order), func(w world) {
				w.release(c.pushes)
				w.sends(c.want)
				if c.resumed != "" {
					w.setPaused(false)
					w.sends(c.resumed)
				}
			})
		})
	}
}

func TestAWithdrawalFallsBack(t *testing.T) {
	for _, c := range []struct {
		newest                     int
		pushes, tag, warning, want string
	}{
		{1, "1.0 1.1", "1.1", "", "1.0"},
		{2, "1.0 1.1 1.2", "1.2", "", "1.0 1.1"},
		{1, "1.0", "1.0", "no other image of app", "1.0"},
		{0, "1.0 stable", "stable", "lose this tag", "1.0 stable"},
		{0, "1.0,a,b,c 1.1", "1.0", "", "1.1"},
		{1, "2.0 1.0 stray", "stray", "", "2.0"},
		{2, "3 4 1 stray", "stray", "", "1 4"},
		{1, "1.0 1.1 stray", "1.1", "", "1.0 Waiting"},
	} {
		t.Run(c.pushes, func(t *testing.T) {
			withRollout(t, fmt.Sprintf(`{"repository":"app","newest":%d}`, c.newest), func(w world) {
				w.release(c.pushes)
				w.withdraws("app:"+c.tag, c.warning)
				w.sends(c.want)
			})
		})
	}
}

func TestAWithdrawalByDigestWarnsIfNoRolloutHasTheImage(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		earlier := w.release("1.0").String()
		platform := w.push("platform", nil)
		w.push("index", []digest.Digest{platform}, "1.1")
		w.withdraws("typo@"+earlier, "may remove nothing")
		w.withdraws("app@"+platform.String(), "may remove nothing")
		w.withdraws("app@"+earlier, "")
	})
}

func TestAnyTagOfAnImageLiftsItsWithdrawal(t *testing.T) {
	withRollout(t, `{"repository":"app"}`, func(w world) {
		allow := func(image string) error {
			_, err := w.Withdraw(w.t.Context(), api.WithdrawRequest{Image: image, Lift: true})
			return err
		}
		w.release("1.0 1.1,1.1.0")
		w.withdraws("app:1.1.0", "")
		w.rejects(allow("app:1.0"), "not withdrawn")
		w.rejects(allow("app:typo"), "not withdrawn")
		w.must(allow("app:1.1"))
		w.sends("1.0 1.1 1.1.0")
	})
}

func TestARepeatedWithdrawalSparesTheFallback(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		good := w.release("stable")
		deleted := w.release("stable")
		w.release("stable")
		w.must(w.Meta.DeleteManifest(w.t.Context(), "app", deleted, "ann"))
		w.withdraws("app:stable", "")
		w.withdraws("app:stable", "already withdrawn")
		w.sends("stable")
		w.setPaused(true)
		w.release("stable")
		_, err := w.Withdraw(w.t.Context(), api.WithdrawRequest{Image: "app:stable"})
		w.rejects(err, "name it as app@"+good.String())
	})
}

func TestARolloutIsSentAsPausedUntilAWithdrawnImageIsReplaced(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		bad := w.release("1.0 1.1")
		list := []api.Withdrawal{{ID: "a", Repository: "app", Digest: bad}} // and then the leader crashes
		w.must(withdrawalsKind.PutCompressed(w.t.Context(), w.Meta, "", withdrawalsName, list))
		state, err := w.Sync(w.t.Context(), Sync{Site: "ship", Secret: shipSecret, Report: sites.Report{}})
		if err != nil || !state.Rollouts[0].Paused {
			w.t.Errorf("before the next look, a site gets %+v, %v", state.DesiredState, err)
		}
		w.sends("1.0")

		w.release("1.2")
		w.setRollout("base", `"images":[`+newestOne+`,{"repository":"typo"}]`)
		w.withdraws("app:1.2", "matches no tag of typo")
		w.sends("1.2 Degraded paused")
		w.release("typo:1")
		w.sends("1.0 typo:1")
	})
}

func TestAPatternSelectsEachRepositoryOfANamespace(t *testing.T) {
	withRollout(t, `{"repository":"team/*","newest":1,"order":"version"}`, func(w world) {
		w.release("team:1.0 team-b/a:1.0 teams/a:1.0 team/cache:latest")
		w.sends("Degraded")
		w.release("team/a:1.0 team/a:1.1 team/b/c:2.0")
		w.sends("team/a:1.1 team/b/c:2.0")
		w.must(w.Meta.DeleteTag(w.t.Context(), "team/b/c", "2.0", "ann"))
		w.sends("team/a:1.1 team/b/c:2.0 Waiting")
	})
}
