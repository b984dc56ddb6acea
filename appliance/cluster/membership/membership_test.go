package membership_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

func TestTheOnlyCopyOfABlobIsRemovedOnlyByForce(t *testing.T) {
	for _, c := range []struct {
		holders string
		force   bool
		want    error
	}{{"b", false, api.ErrConflict}, {"b", true, nil}, {"bc", false, nil}, {"c", false, nil}} {
		inWorld(t, "abc", func(w *world) {
			w.storeOn(c.holders)
			if err := w.leader.Operator().RemoveMember(w.t.Context(), "b", c.force, "ann"); !errors.Is(err, c.want) {
				w.t.Errorf("%+v: %v", c, err)
			}
			if gone := w.record("b").Gone(); gone != (c.want == nil) || gone != (len(w.log.Members()) == 2) {
				w.t.Errorf("%+v: removed from the metadata: %v; members of the log: %v", c, gone, w.log.Members())
			}
			if c.force { // the check of the metadata would report the lost blob
				w.must(w.meta.LinkBlob(w.t.Context(), "team/app", digest.FromString("layer"), 5, "ann"))
			}
		})
	}
}

func TestForceRemovesNeitherTheLastNodeNorAnUnknownOne(t *testing.T) {
	inWorld(t, "a", func(w *world) {
		for name, want := range map[string]string{"a": "is the only one", "z": `there is no node "z"`} {
			err := w.leader.Operator().RemoveMember(w.t.Context(), name, true, "ann")
			if !errors.Is(err, api.ErrInvalid) || !strings.Contains(err.Error(), want) {
				w.t.Errorf("node %s: %v, want %q", name, err, want)
			}
		}
	})
}

func TestARemovalThatTheLogDelaysIsReportedAndCompletedLater(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.log.stuck.Store(true)
		began := time.Now()
		err := w.leader.Operator().RemoveMember(w.t.Context(), "b", false, "ann")
		if err == nil || !strings.Contains(err.Error(), "still has a vote") || time.Since(began) != 10*time.Second {
			w.t.Errorf("%v after %v", err, time.Since(began))
		}
		w.log.stuck.Store(false)
		w.pass(time.Second)
		w.wantMembers("a:5000", "c:5000")
	})
}

func TestTheLogFollowsTheMetadataAlsoIfNodesSwapAddresses(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.put("b", "c:5000")
		w.put("c", "b:5000")
		w.put("d", "d:5000")
		w.pass(2 * time.Second)
		w.wantMembers("a:5000", "c:5000", "b:5000", "d:5000")
	})
}

func TestANodeThatDoesNotFitCannotJoin(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.must(w.leader.Operator().RemoveMember(w.t.Context(), "c", false, "ann"))
		join := func(m peer.Member) error {
			m.Level = meta.Level
			_, err := w.leader.Joins().Register(w.t.Context(), m, "ann")
			return err
		}
		for m, want := range map[peer.Member]error{
			{Server: "c", Name: "c", Address: "c:5000"}:                 cluster.ErrNodeRemoved,
			{Server: "d", Name: "b", Address: "d:5000"}:                 raft.ErrAddressInUse,
			{Server: "d", Name: "d", Address: "b:5000"}:                 raft.ErrAddressInUse,
			{Server: "d", Name: "d", Address: "d:5000", Place: "other"}: errLocation,
			{Server: "e", Name: "c", Address: "c:5000"}:                 nil, // the removed node with a new disk
		} {
			if err := join(m); !errors.Is(err, want) {
				w.t.Errorf("%+v: %v, want %v", m, err, want)
			}
		}
		old := peer.Member{Server: "f", Name: "f", Address: "f:5000", Level: meta.BaseLevel - 1}
		if _, err := w.leader.Joins().Register(w.t.Context(), old, "ann"); !errors.Is(err, meta.ErrLevel) {
			w.t.Errorf("a node below the base level: %v", err)
		}
		for _, silent := range []bool{false, true} { // only a node that does not answer may have lost its disk
			w.leader.othersSilent.Store(silent)
			err := join(peer.Member{Server: "d", Name: "b", Address: "b:5000"})
			if err == nil || strings.Contains(err.Error(), "skerry cluster remove b") != silent {
				w.t.Errorf("silent %v: %v", silent, err)
			}
		}
	})
}

// stop asks the process of a node to end. The result is closed when the process may end.
func (n *node) stop(ctx context.Context) <-chan struct{} {
	asked, ended := make(chan struct{}), make(chan struct{})
	close(asked)
	go func() {
		defer close(ended)
		n.LeaveOnScaleDown(ctx, asked)
	}()
	return ended
}

func TestAScaledDownNodeServesUntilOthersHaveItsBlobs(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		w.storeOn("c")
		c := w.node("c")
		if <-c.stop(w.t.Context()); w.record("c").State != meta.NodeActive {
			w.t.Fatal("a restart drains the node")
		}
		c.scaledDown.Store(true)
		ended := c.stop(w.t.Context())
		if w.pass(time.Minute); w.record("c").State != meta.NodeDraining || c.drained.Load() {
			w.t.Fatalf("with the only copy: state %s, refuses clients: %v", w.record("c").State, c.drained.Load())
		}
		w.storeOn("b")
		<-ended
		w.pass(0) // the leader changes the log first, and then the metadata
		w.wantMembers("a:5000", "b:5000")
		if _, err := os.Stat(c.Dir.Join(datadir.Left)); err != nil || !c.drained.Load() || !w.record("c").Gone() {
			w.t.Errorf("after leaving: mark %v, refuses clients: %v, state %s", err, c.drained.Load(), w.record("c").State)
		}
	})
}

func TestAStartCancelsOnlyTheDrainOfAScaleDown(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		ctx := w.t.Context()
		w.must(w.leader.Operator().DrainMember(ctx, "b", false, "ann"))
		w.must(w.node("c").BeginLeaving(ctx))
		for name, want := range map[string]meta.NodeState{"b": meta.NodeDraining, "c": meta.NodeActive} {
			if w.node(name).CancelDrain(ctx); w.record(name).State != want {
				w.t.Errorf("node %s is %s, want %s", name, w.record(name).State, want)
			}
		}
	})
}
