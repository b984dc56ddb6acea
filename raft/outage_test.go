package raft_test

import (
	"errors"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

func TestAFollowerCatchesUpSoonAfterALongOutage(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := shared(t, 1)
		for _, outage := range []time.Duration{12 * time.Second, 22 * time.Second, 27 * time.Second} {
			closeNode(t, members[2].node)
			propose(t, members[0].node, outage.String())
			<-time.After(outage)
			members[2].restart(t)
			<-time.After(2 * time.Second)
			if !members[2].ledger.has(outage.String()) {
				t.Errorf("the follower is still behind after an outage of %v", outage)
			}
		}
	})
}

func TestATransferToALostFollowerDoesNotBlockCommands(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := shared(t, 1)
		closeNode(t, members[2].node)
		propose(t, members[0].node, "missed")
		<-time.After(members[0].cfg.Election) // it still counts as reachable
		err := members[0].node.Transfer(soon(t), members[2].cfg.NodeID)
		if err == nil || errors.Is(err, raft.ErrNoLeader) {
			t.Fatalf("got %v, want a failed attempt", err)
		}
		proposeTo(t, members[:2], "next")
	})
}
