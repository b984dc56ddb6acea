package membership_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/cluster/membership"
	"skerry.dev/skerry/meta"
)

// dependOnB lets the leader count these blobs for node b. Node c is unavailable.
func (w *world) dependOnB(d membership.Dependence) {
	w.leader.depends = map[meta.NodeID]membership.Dependence{w.record("b").ID: d, w.record("c").ID: {Unavailable: true}}
}

// warnings returns the warnings of a change, which must succeed.
func (w *world) warnings(change func(ctx context.Context) error) string {
	w.t.Helper()
	ctx := outcome.WithWarnings(w.t.Context())
	w.must(change(ctx))
	return strings.Join(outcome.Warnings(ctx), "\n")
}

func TestARemovalWaitsForTheDrainOfANodeThatResponds(t *testing.T) {
	for _, c := range []struct {
		state   meta.NodeState
		silent  bool
		depends membership.Dependence
		want    string
	}{
		{meta.NodeDraining, false, membership.Dependence{Short: 7}, "lack replicas of 7 blobs"},
		{meta.NodeDraining, false, membership.Dependence{}, "<nil>"},
		{meta.NodeDraining, true, membership.Dependence{Short: 7}, "<nil>"},
		{meta.NodeDraining, true, membership.Dependence{Only: 1, Sole: 1, Short: 7}, "only copy of 1 blob;"},
		{meta.NodeActive, false, membership.Dependence{Short: 7}, "<nil>"},
		{meta.NodeActive, false, membership.Dependence{Sole: 2, Short: 7}, "unavailable or draining (c)"},
	} {
		inWorld(t, "abc", func(w *world) {
			w.must(w.meta.SetNodeState(w.t.Context(), w.record("b").ID, c.state, "ann"))
			w.leader.othersSilent.Store(c.silent)
			w.dependOnB(c.depends)
			before, _ := w.meta.Position()

			err := w.leader.Operator().RemoveMember(w.t.Context(), "b", false, "ann")
			if !strings.Contains(fmt.Sprint(err), c.want) || w.record("b").Gone() != (err == nil) {
				w.t.Errorf("%+v: %v; the node is %s", c, err, w.record("b").State)
			}
			if after, _ := w.meta.Position(); err != nil && (after != before || !errors.Is(err, api.ErrConflict)) {
				w.t.Errorf("%+v: the rejection %v has written %d entries", c, err, after-before)
			}
		})
	}
}

func TestOfTwoRemovalsAtOnceOnlyOneReliesOnTheOtherNode(t *testing.T) {
	for _, slower := range []time.Duration{0, time.Millisecond, time.Minute} {
		inWorld(t, "abcd", func(w *world) {
			w.storeOn("cd")
			first, second := w.node("a"), w.node("b")
			first.counting, second.counting = time.Second, time.Second+slower

			var errs [2]error
			var removals sync.WaitGroup
			removals.Go(func() { errs[0] = first.Operator().RemoveMember(w.t.Context(), "c", false, "ann") })
			removals.Go(func() { errs[1] = second.Operator().RemoveMember(w.t.Context(), "d", false, "ann") })
			removals.Wait()
			if (errs[0] == nil) == (errs[1] == nil) || !errors.Is(errors.Join(errs[:]...), api.ErrConflict) {
				w.t.Fatalf("%v slower: the removals return %v", slower, errs)
			}

			w.pass(2 * time.Second)
			if left, err := w.meta.Secrets("removal/"); err != nil || len(left) > 0 {
				w.t.Errorf("the claims %q remain (%v)", left, err)
			}
		})
	}
}

func TestTheClaimOfADeadNodeOnlyDelaysARemoval(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.must(w.meta.PutSecret(w.t.Context(), "removal/0/0", []byte("of a node that has died")))
		begun := time.Now()
		w.must(w.leader.Operator().RemoveMember(w.t.Context(), "b", false, "ann"))
		if took := time.Since(begun); took < 30*time.Second || took > 35*time.Second {
			w.t.Errorf("the removal took %v", took)
		}
	})
}

func TestARemovalCountsAgainAfterItHasWaitedForItsTurn(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.storeOn("bc")
		w.must(w.meta.PutSecret(w.t.Context(), "removal/0/0", []byte("of a node that has died")))
		result := make(chan error)
		go func() { result <- w.leader.Operator().RemoveMember(w.t.Context(), "b", false, "ann") }() // ends with its result

		w.pass(10 * time.Second)
		w.storeOn("b")
		if err := <-result; !errors.Is(err, api.ErrConflict) {
			w.t.Errorf("the other replica was lost during the wait, and the removal returns %v", err)
			w.must(w.meta.LinkBlob(w.t.Context(), "team/app", digest.FromString("layer"), 5, "ann"))
		}
	})
}

func TestForceNamesWhatItGivesUp(t *testing.T) {
	for _, c := range []struct {
		depends  membership.Dependence
		counting time.Duration
		want     string
	}{
		{membership.Dependence{Short: 9}, 0, ""},
		{membership.Dependence{Only: 3, Sole: 3}, 0, "gave up 3 blobs"},
		{membership.Dependence{Only: 3, Sole: 5}, 0, "draining nodes still have 2 blobs"},
		{membership.Dependence{}, time.Hour, "not counted in time"},
	} {
		inWorld(t, "abc", func(w *world) {
			w.dependOnB(c.depends)
			w.leader.counting = c.counting
			begun := time.Now()
			got := w.warnings(func(ctx context.Context) error { return w.leader.Operator().RemoveMember(ctx, "b", true, "ann") })
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || time.Since(begun) > 6*time.Second {
				w.t.Errorf("%+v: warnings %q after %v", c, got, time.Since(begun))
			}
		})
	}
}

func TestALockoutWaitsNeitherForADrainNorForOtherNodes(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.must(w.leader.Operator().DrainMember(w.t.Context(), "b", false, "ann"))
		w.dependOnB(membership.Dependence{Only: 1, Sole: 2, Short: 3})
		if err := w.leader.Expel(w.t.Context(), "b", false, "ann"); !errors.Is(err, api.ErrConflict) {
			w.t.Errorf("with the only copy of a blob: %v", err)
		}

		w.dependOnB(membership.Dependence{Sole: 2, Short: 3})
		w.must(w.leader.Expel(w.t.Context(), "b", false, "ann"))
		w.wantMembers("a:5000", "c:5000")
	})
}

func (w *world) drain(name string) (warnings string) {
	w.t.Helper()
	return w.warnings(func(ctx context.Context) error { return w.leader.Operator().DrainMember(ctx, name, false, "ann") })
}

func TestADrainNeedsASuccessor(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		if first, second := w.drain("c"), w.drain("b"); first != "" || !strings.Contains(second, "one replica") {
			w.t.Errorf("the drains warn %q and %q", first, second)
		}
		err := w.leader.Operator().DrainMember(w.t.Context(), "a", false, "ann")
		if !errors.Is(err, api.ErrConflict) || w.record("a").State != meta.NodeActive {
			w.t.Errorf("the last drain returns %v, and the node is %s", err, w.record("a").State)
		}

		w.leader.bucket = true
		if got := w.drain("a"); got != "" {
			w.t.Errorf("with a bucket, the last drain warns %q", got)
		}
	})
	inWorld(t, "a", func(w *world) {
		if got := w.drain("a"); !strings.Contains(got, "skerry cluster activate a") {
			w.t.Errorf("the drain of the only node warns %q", got)
		}
	})
}

func TestAnUnknownCountIsOmitted(t *testing.T) {
	inWorld(t, "ab", func(w *world) {
		w.storeOn("b")
		w.drain("b")
		count := func() string {
			members := []api.Member{{ID: 1, State: "active"}, {ID: 2, State: "draining"}}
			w.leader.Operator().CountBlobs(w.t.Context(), members)
			if members[0].SoleBlobs == nil {
				return "unknown"
			}
			return fmt.Sprint(*members[0].SoleBlobs, *members[1].SoleBlobs, *members[1].BlobsLeft)
		}
		if got := count(); got != "0 1 1" {
			w.t.Errorf("the counts are %s", got)
		}

		begun := time.Now()
		w.log.leaderless.Store(true)
		if got := count(); got != "unknown" || time.Since(begun) > 0 {
			w.t.Errorf("without a leader: %s after %v", got, time.Since(begun))
		}

		w.log.leaderless.Store(false)
		w.leader.counting = time.Hour
		if got := count(); got != "unknown" || time.Since(begun) > 5*time.Second {
			w.t.Errorf("with a hung disk: %s after %v", got, time.Since(begun))
		}
	})
}

func TestACountDoesNotWaitAgainForASilentNode(t *testing.T) {
	inWorld(t, "ab", func(w *world) {
		w.leader.othersSilent.Store(true)
		begun := time.Now()

		members := []api.Member{{ID: 1, Here: true, Ready: new(true)}, {ID: 2, Ready: new(false)}}
		w.leader.Operator().CountBlobs(w.t.Context(), members)
		if members[0].SoleBlobs == nil || time.Since(begun) > 0 {
			w.t.Errorf("beside a node that is away: %+v after %v", members[0], time.Since(begun))
		}

		members[0].SoleBlobs, members[1].Reachable = nil, true
		w.leader.Operator().CountBlobs(w.t.Context(), members)
		if members[0].SoleBlobs != nil {
			w.t.Error("the blobs were counted beside a node that may have just begun to hang")
		}
	})
}
