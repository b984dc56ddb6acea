package replicate

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func blobHeldBy(name string, holders int) meta.BlobCopies {
	return meta.BlobCopies{Digest: digest.FromString(name), Size: 1, Holders: make([]meta.NodeID, holders)}
}

func queue() *transferQueue {
	var q transferQueue
	q.init(1 << 20)
	return &q
}

func TestTheMostUrgentTransferIsNext(t *testing.T) {
	q := queue()
	for _, w := range []struct {
		name    string
		holders int
		class   priorityClass
	}{
		{"move", 2, classMove},
		{"two copies", 2, classRepair},
		{"one copy", 1, classRepair},
		{"two copies, later", 2, classRepair},
		{"pushed", 1, classPush},
		{"one copy, later", 1, classRepair},
	} {
		q.want(blobHeldBy(w.name, w.holders), w.class)
	}
	if tr := q.follow(blobHeldBy("two copies, later", 2), nil, false); tr == nil {
		t.Fatal("a client finds no transfer")
	}
	for _, want := range []string{"two copies, later", "pushed", "one copy", "one copy, later", "two copies", "move"} {
		if tr, _ := q.next(); tr == nil || tr.copies.Digest != digest.FromString(want) {
			t.Fatalf("next is %v, want %s", tr, want)
		}
	}
	if tr, _ := q.next(); tr != nil {
		t.Errorf("there is one more: %v", tr.copies)
	}
}

// Lines let those go first for whom somebody waits, also when that one comes last.
func TestATransferIsAsUrgentAsTheMostUrgentWhoWantsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, b := queue(), blobHeldBy("b", 1)
		q.want(b, classMove)
		tr, _ := q.next()
		for _, step := range []struct {
			class       priorityClass
			want, later int // at once, and when no push waits any more
		}{
			{classMove, 3, 3}, {classPush, 1, 2}, {classRepair, 2, 2}, {classPush, 1, 2}, {classClient, 0, 0}, {classMove, 0, 0},
		} {
			q.want(b, step.class)
			now := tr.urgency()
			time.Sleep(pushWaits) //nolint:forbidigo // of a bubble
			if later := tr.urgency(); now != step.want || later != step.later {
				t.Errorf("with class %d the urgency is %d, then %d; want %d, %d", step.class, now, later, step.want, step.later)
			}
		}
		q.want(blobHeldBy("pushed", 1), classPush)
		if tr, _ := q.next(); tr.urgency() != 1 {
			t.Errorf("a push begins with %d", tr.urgency())
		}
		q.wantFrom(b, &Upstream{Name: "a", Urgency: 4}, classMove)
		if tr, _ := q.next(); tr.urgency() != 4 {
			t.Errorf("from an upstream: %d", tr.urgency())
		}
	})
}

func TestAFullQueueKeepsTheMostEndangered(t *testing.T) {
	q := queue()
	for i := range queueMax {
		q.want(blobHeldBy(fmt.Sprint(i), 2), classRepair)
	}
	youngest := q.all[keyOf(digest.FromString(fmt.Sprint(queueMax-1)), nil)]
	q.want(blobHeldBy("one copy", 1), classRepair)
	q.want(blobHeldBy("move", 2), classMove)
	if !errors.Is(youngest.err, ErrNoSource) || q.queued != queueMax {
		t.Errorf("queued are %d of %d, and the youngest ended with %v", q.queued, queueMax, youngest.err)
	}
	if q.all[keyOf(digest.FromString("move"), nil)] != nil {
		t.Error("a move took the place of a repair")
	}
	if tr, _ := q.next(); tr.copies.Digest != digest.FromString("one copy") {
		t.Error("the blob with one copy is not next")
	}
	if q.drained() {
		t.Error("it is drained while it is nearly full")
	}
	for range queueMax/2 + 1 {
		q.next()
	}
	if !q.drained() || q.drained() {
		t.Error("room again for what was left out is not told exactly once")
	}
}

func TestRoomThatIsLeftByWhatIsPutOffIsNotTold(t *testing.T) {
	q := queue()
	for i := range queueMax + 1 {
		q.want(blobHeldBy(fmt.Sprint(i), 2), classRepair)
	}
	for tr, l := q.next(); tr != nil; tr, l = q.next() {
		q.postpone()
		q.done(tr, l)
	}
	if q.drained() {
		t.Error("those that were left out are to be looked for at once, though none may come")
	}
}

func TestRepairDoesNotTakeThePlaceOfPushes(t *testing.T) {
	var q transferQueue
	q.init(1)
	q.want(blobHeldBy("a", 1), classRepair)
	q.want(blobHeldBy("b", 1), classRepair)
	first, l := q.next()
	if second, _ := q.next(); second != nil {
		t.Error("two repairs run where one may")
	}
	q.want(blobHeldBy("pushed", 1), classPush)
	if tr, _ := q.next(); tr == nil || tr.copies.Digest != digest.FromString("pushed") {
		t.Error("a push waits for a repair")
	}
	q.done(first, l)
	if tr, _ := q.next(); tr == nil || tr.copies.Digest != digest.FromString("b") {
		t.Error("the second repair does not follow the first")
	}
}

// A registry that takes minutes to answer must not keep others from their turn.
func TestATransferThatIsNotAnsweredGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := queue()
		tr := &transfer{pool: poolClient}
		free := q.free[poolClient]
		quick := q.giveWay(tr, upstreamSoon)
		quick()
		slow := q.giveWay(tr, upstreamSoon)
		<-time.After(2 * upstreamSoon)
		q.mu.Lock()
		got := q.free[poolClient]
		q.mu.Unlock()
		if got != free+1 {
			t.Errorf("%d may run meanwhile, want %d", got, free+1)
		}
		if slow(); q.free[poolClient] != free || q.resting != 0 {
			t.Errorf("%d may run afterwards, want %d", q.free[poolClient], free)
		}
	})
}
