package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// An election is a log without a leader until a given time.
type election struct {
	ends     time.Time
	quorum   bool
	inFlight bool // the first command enters the log of the old leader
	entries  int
	lag      time.Duration // of the line to the other nodes
}

func (e *election) Propose(ctx context.Context, _ []byte) ([]byte, error) {
	if e.inFlight && e.entries == 0 {
		e.entries++
		return nil, raft.ErrOutcomeUnknown
	}
	ctx, cancel := context.WithTimeout(ctx, electionMax)
	defer cancel()
	if e.readIndex(ctx) != nil {
		return nil, raft.ErrNoLeader
	}
	e.entries++
	return nil, nil
}

func (e *election) readIndex(ctx context.Context) error {
	wait.For(ctx, time.Until(e.ends))
	return ctx.Err()
}

func (e *election) hasQuorum(ctx context.Context) bool { return wait.For(ctx, surveyMax) && e.quorum }

func (e *election) latency() time.Duration { return e.lag }

func TestACongestedLineIsNoLostQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ lag, lasts, want time.Duration }{
			{time.Second, 4 * time.Second, 4 * time.Second},
			{time.Second, time.Hour, 5 * time.Second},
			{100 * time.Millisecond, 4 * time.Second, 2 * time.Second},
		} {
			begun := time.Now()
			e := &election{ends: begun.Add(c.lasts), lag: c.lag}
			err := leaderWait{e.readIndex, e.hasQuorum, e.latency}.confirm(t.Context(), begun)
			if took := time.Since(begun); took != c.want || (err == nil) != (took == c.lasts) {
				t.Errorf("%+v: %v after %v", c, err, took)
			}
		}
	})
}

func TestOnlyAWriteWithAQuorumOutlastsAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 233))
		for range 500 {
			lasts := time.Duration(random.IntN(150))*100*time.Millisecond + time.Millisecond
			e := &election{ends: time.Now().Add(lasts), quorum: random.IntN(2) == 0, inFlight: random.IntN(2) == 0}
			checkElection(t, e, random.IntN(3) > 0)
		}
	})
}

func checkElection(t *testing.T, e *election, write bool) {
	t.Helper()
	ctx, limit := t.Context(), 2*time.Second
	if write {
		ctx = meta.OutlastElections(ctx)
	}
	if write && e.quorum {
		limit = 10 * time.Second
	}
	begun, lasts := time.Now(), time.Until(e.ends)
	succeeds := lasts < limit && !e.inFlight
	hopeful := e.quorum || lasts < limit
	repeatable := write && !succeeds && hopeful

	_, err := electionProposer{e, leaderWait{e.readIndex, e.hasQuorum, e.latency}}.Propose(ctx, nil)

	took := time.Since(begun)
	if (err == nil) != succeeds || errors.Is(err, meta.ErrElection) != repeatable || e.entries > 1 || took > limit {
		t.Errorf("write %t, election of %v, %+v: %v after %v", write, lasts, e, err, took)
	}
}

func TestAStalledLeaderAloneIsNotFollowed(t *testing.T) {
	for leader, want := range map[string]bool{"": false, "a": true, "b": false} {
		if got := followOneLeader(3, []peer.Status{{}, {Leader: "a"}, {Leader: leader}}); got != want {
			t.Errorf("a leads, and b follows %q: %t", leader, got)
		}
	}
}
