package membership_test

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// hasEnded reports whether the result of [node.stop] is closed.
func hasEnded(ended <-chan struct{}) bool {
	select {
	case <-ended:
		return true
	default:
		return false
	}
}

func TestAScaleDownThatCannotFinishNamesBlobsAndCause(t *testing.T) {
	for cause, c := range map[string]struct {
		prepare func(*world, *node)
		after   time.Duration
	}{
		"node a does not respond": {func(_ *world, b *node) { b.othersSilent.Store(true) }, 15 * time.Second},
		"the disk of node a is full": {func(_ *world, b *node) {
			b.others = api.Member{Reachable: true, Capacity: 100}
		}, 15 * time.Second},
		"node a has no room for a blob of 5 B": {func(_ *world, b *node) {
			b.others = api.Member{Reachable: true, Capacity: 100, Free: 4}
		}, 15 * time.Second},
		"all other nodes are drained": {func(w *world, _ *node) {
			w.must(w.leader.Operator().DrainMember(w.t.Context(), "a", false, "ann"))
		}, 15 * time.Second},
		"there is no leader": {func(w *world, _ *node) { w.log.leaderless.Store(true) }, 15 * time.Second},
		"copy slowly": {func(_ *world, b *node) {
			b.others = api.Member{Reachable: true, Capacity: 100, Free: 5}
		}, 65 * time.Second},
	} {
		inWorld(t, "ab", func(w *world) {
			w.storeOn("b")
			var log strings.Builder
			b := w.node("b")
			b.Log = slog.New(slog.NewTextHandler(&log, nil))
			b.scaledDown.Store(true)
			c.prepare(w, b)
			ended := b.stop(w.t.Context())
			if w.pass(c.after - 10*time.Second); len(b.Problems()) > 0 {
				w.t.Errorf("%s: reported before copies had a chance: %v", cause, b.Problems())
			}
			w.pass(2 * time.Minute)
			w.leader.othersStuck = b.Stuck()
			problems := append(b.Problems(), w.leader.Problems()...)
			if len(problems) != 2 || len(b.events) != 1 || strings.Count(log.String(), "level=WARN") != 1 {
				w.t.Fatalf("%s: problems %v, events %q, log %s", cause, problems, b.events, &log)
			}
			for _, text := range []string{problems[0].Text, problems[1].Text, b.events[0], log.String()} {
				if !strings.Contains(text, cause) || !strings.Contains(text, "1 (5 B): "+digest.FromString("layer").String()) {
					w.t.Errorf("want %q and the blob in %q", cause, text)
				}
			}
			w.log.leaderless.Store(false)
			w.storeOn("a")
			if <-ended; len(b.Problems()) > 0 {
				w.t.Errorf("%s: after leaving: %v", cause, b.Problems())
			}
		})
	}
}

func TestAPodThatIsWantedAgainStopsLeaving(t *testing.T) {
	inWorld(t, "ab", func(w *world) {
		w.storeOn("b")
		b := w.node("b")
		b.scaledDown.Store(true)
		ended := b.stop(w.t.Context())
		w.pass(time.Minute)
		b.scaledDown.Store(false)
		b.kubernetesAway.Store(true)
		if w.pass(time.Minute); hasEnded(ended) {
			w.t.Fatal("the node stops leaving because Kubernetes does not answer")
		}
		b.kubernetesAway.Store(false)
		if w.pass(10 * time.Second); !hasEnded(ended) {
			w.t.Fatal("the node goes on leaving")
		}
		if _, err := os.Stat(b.Dir.Join(datadir.Left)); err == nil || w.record("b").State != meta.NodeActive {
			w.t.Errorf("the node is %s; its mark of an empty disk: %v", w.record("b").State, err)
		}
	})
}

func TestANodeThatHasGivenUpItsDiskLeavesEvenIfItIsWanted(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.log.stuck.Store(true)
		c := w.node("c")
		c.scaledDown.Store(true)
		ended := c.stop(w.t.Context())
		w.pass(time.Second)
		c.scaledDown.Store(false)
		if w.pass(time.Minute); hasEnded(ended) || !strings.Contains(c.Stuck(), "has not removed the node") {
			w.t.Fatalf("ended: %v, reports %q", hasEnded(ended), c.Stuck())
		}
		w.log.stuck.Store(false)
		<-ended
		w.wantMembers("a:5000", "b:5000")
	})
}

func TestANodeWithItsBlobsInABucketLeavesAtOnce(t *testing.T) {
	inWorld(t, "a", func(w *world) {
		ctx := w.t.Context()
		w.must(w.meta.SetPlace(ctx, "s3 images"))
		w.must(w.meta.LinkBlob(ctx, "team/app", digest.FromString("layer"), 5, "ann"))
		w.put("b", "b:5000")
		w.pass(2 * time.Second)
		b := w.node("b")
		b.scaledDown.Store(true)
		ended := b.stop(ctx)
		if w.pass(5 * time.Second); !hasEnded(ended) || !w.record("b").Gone() {
			w.t.Errorf("ended: %v, state %s", hasEnded(ended), w.record("b").State)
		}
	})
}

func TestADrainThatTheStartCouldNotEndIsEndedLater(t *testing.T) {
	inWorld(t, "ab", func(w *world) {
		b := w.node("b")
		w.must(b.BeginLeaving(w.t.Context()))
		go b.LeaveOnScaleDown(w.t.Context(), nil) // it returns when the test ends
		if w.pass(10 * time.Second); w.record("b").State != meta.NodeActive {
			w.t.Errorf("the node is %s", w.record("b").State)
		}
	})
}
