package imagestream_test

import (
	"context"
	"testing"
	"time"

	"skerry.dev/skerry/kube/imagestream"
)

// currentNow reports whether shop/app:v is current, without a wait.
func (w *world) currentNow(p *imagestream.Pulls) bool {
	ctx, cancel := context.WithCancel(w.t.Context())
	cancel()
	return p.Current(ctx, "shop/app", "v")
}

// moveStream moves shop/app:v in the stream, and waits until a node knows that.
func (w *world) moveStream(p *imagestream.Pulls, d string) {
	w.start(p.Run)
	w.importImage("shop/app", "v", d)
	w.until("the tag is outdated", func() bool { return !w.currentNow(p) })
}

func TestAPullOnAnyNodeWaitsForItsTag(t *testing.T) {
	w, _ := shop(t)
	follower, d := imagestream.NewPulls(w.node()), w.push("shop/app", "", "new")
	w.moveStream(follower, d)
	w.run()
	current := follower.Current(t.Context(), "shop/app", "v")
	if got, _ := w.ResolveTag("shop/app", "v"); !current || got.Digest.String() != d {
		t.Errorf("current: %v, with %s; want %s", current, got.Digest, d)
	}
}

func TestAPullDoesNotWaitAfterAFailedImport(t *testing.T) {
	w, _ := shop(t)
	w.moveStream(w.pulls(), digestOf("unreachable"))
	w.run()
	w.until("the import has failed", func() bool { return w.unresolved() == 1 })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if current := w.pulls().Current(ctx, "shop/app", "v"); current || ctx.Err() != nil {
		t.Errorf("current: %v (%v), want false without a wait", current, ctx.Err())
	}
}

func TestAPushIsCurrentEvenIfTheWatchIsLate(t *testing.T) {
	w, _ := shop(t)
	w.moveStream(w.pulls(), digestOf("unreachable"))
	w.show(0)
	w.push("shop/app", "v", "newer")
	w.run()
	if w.until("the push is delivered", w.idle); !w.currentNow(w.pulls()) {
		t.Error("the pushed tag counts as outdated")
	}
}
