package imagestream_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

func TestOnePromotionGivesOneImage(t *testing.T) {
	w, given := shop(t)
	other := w.push("shop/app", "other", "other")
	w.run()
	w.promote("shop/app", given, "prod/app", "v")
	w.names("prod/app", "v", given)
	w.tag("prod/app", "v", other, given)
	w.until("an Event reports the tag", func() (is bool) {
		w.with(func() {
			is = slices.ContainsFunc(w.warnings, func(m string) bool { return strings.Contains(m, "run oc tag") })
		})
		return is
	})
	if w.names("prod/app", "v", given); w.reads("prod/app", other) {
		t.Error("a forged mapping has brought another image")
	}
}

func TestAPromotionCountsAfterItWasOverwritten(t *testing.T) {
	w, one := shop(t)
	two := w.push("shop/app", "other", "two")
	w.run()
	w.watched()
	w.show(0)
	w.promote("shop/app", one, "prod/app", "v")
	w.promote("shop/app", two, "prod/app", "v")
	w.promote("prod/app", one, "prod/app", "v")
	w.show(-1)
	w.names("prod/app", "v", one)
	w.until("the history can be pulled", func() bool { return w.reads("prod/app", two) })
}

func TestATagFollowsWhenItsImageArrives(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.again, w.probe = time.Hour, time.Hour
	w.tag("dev/app", "v", digestOf("one"))
	w.promote("dev/app", digestOf("one"), "test/app", "v")
	w.promote("test/app", digestOf("one"), "prod/app", "v")
	w.run()
	w.until("all are unresolved", func() bool { return w.unresolved() == 3 })
	w.names("prod/app", "v", w.push("dev/app", "", "one"))
	w.until("none is unresolved", func() bool { return w.unresolved() == 0 })
}

func TestAnOverflowKeepsOnlyUndeliveredPushesNewer(t *testing.T) {
	t.Parallel()
	w := hurried(t)
	stop := w.run()
	w.watched()
	one, two := w.push("team/app", "back", "one"), w.push("team/app", "back", "two")
	w.push("team/app", "moved", "one")
	w.until("nothing waits", w.idle)
	stop()
	w.push("team/app", "back", "one")
	w.tag("team/app", "moved", two, one)
	w.overflow()
	w.answers("imagestreammappings", "team/app", 503)
	stop = w.run()
	w.until("the push is set aside", func() bool { return len(w.refused()) == 1 })
	stop() // the next leader must know of the overflow, too
	w.answers("imagestreammappings", "team/app", 0)
	w.run()
	w.has("team/app", "back", one, two, one)
	w.names("team/app", "moved", two)
}

func TestAPushOvertakesTheBacklogOfABusyMachine(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.busy = true
	for i := range 100 { // 25 seconds of backlog
		w.push("a/backlog", meta.Tag(strings.Repeat("v", i+1)), "one")
	}
	w.run()
	w.has("a/backlog", "v", digestOf("one"))
	d := w.push("team/app", "v", "two")
	p := imagestream.Push{Repo: "team/app", Tags: []meta.Tag{"v"}, Digest: digest.Digest(d)}
	w.until("the push is delivered", func() bool { return w.pushes().Await(t.Context(), p) })
	if box, err := w.Outbox(); err != nil || box.Size < 20 {
		t.Errorf("the push has waited for the backlog: %+v (%v)", box, err)
	}
}

func TestAnImportByAUserReachesTheStream(t *testing.T) {
	w, pushed := shop(t)
	w.run()
	w.watched()
	w.must(w.Import(t.Context(), meta.Import{
		Repo: "shop/app", Tag: "v", Digest: digest.Digest(digestOf("far")), Payload: payloadOf("far"),
		Origin: meta.Origin{Name: "far.example/app"}, Actor: "ann: import",
	}))
	w.has("shop/app", "v", digestOf("far"), pushed)
}

func TestARepeatedPushIsSentOnlyIfItChangesTheCluster(t *testing.T) {
	d := digestOf("secret")
	for name, c := range map[string]struct {
		foreign, pruned bool
		revisions       int
	}{"unchanged": {false, false, 1}, "imported": {true, false, 2}, "without its Image": {false, true, 2}} {
		t.Run(name, func(t *testing.T) {
			w, _ := shop(t)
			w.with(func() { w.foreign["shop/app:v@"+d], w.pruned[d] = c.foreign, c.pruned })
			p := imagestream.Push{Repo: "shop/app", Tags: []meta.Tag{"v"}, Digest: digest.Digest(d)}
			w.must(w.pushes().Admit(t.Context(), p, meta.Quota{}))
			w.run() // a new leader must not take the push as delivered
			w.settled()
			w.must(w.pushes().Admit(t.Context(), p, meta.Quota{}))
			if events, err := w.History("shop/app", "v"); err != nil || len(events) != c.revisions {
				t.Errorf("%d revisions (%v), want %d", len(events), err, c.revisions)
			}
		})
	}
}
