package raft_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// TestLeaderIsLostWhileMembersChange closes the leader at any moment while another node joins, gets a vote, loses it
// and leaves. The others must elect a new leader soon, whatever they have heard of the change.
func TestLeaderIsLostWhileMembersChange(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		const rounds = 5
		mesh := newMesh()
		members := append(mesh.three(t), mesh.member(t, "d.1", true))
		for round := range rounds {
			var lead *member
			eventually(t, "all vote", func() bool {
				lead = leading(t, members...)
				for _, m := range members {
					_ = lead.node.AddNonvoter(soon(t), m.server()) // fails if it is a member already
					if err := lead.node.Promote(soon(t), m.cfg.NodeID); err != nil {
						return false
					}
				}
				return lead.node.Status().Voters == len(members)
			})
			rest := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == lead })
			joins := rest[len(rest)-1]
			ctx, cancel := context.WithCancel(t.Context())
			changed := make(chan struct{})
			go func() {
				defer close(changed)
				for ctx.Err() == nil { // each call fails if it has nothing to change, or if the leader is closed
					_ = lead.node.AddNonvoter(ctx, joins.server())
					_ = lead.node.Promote(ctx, joins.cfg.NodeID)
					_ = lead.node.Demote(ctx, joins.cfg.NodeID)
					_ = lead.node.Remove(ctx, joins.cfg.NodeID)
					<-time.After(latency)
				}
			}()
			time.Sleep(rand.N(60 * time.Millisecond)) //nolint:forbidigo // any moment
			mesh.isolate(lead, rest...)
			lost := time.Now()
			closeNode(t, lead.node)
			cancel()
			<-changed
			proposeTo(t, rest, fmt.Sprint("after ", round))
			t.Logf("round %d: %v", round, time.Since(lost))
			mesh.heal()
			lead.restart(t)
		}
	})
}

// TestVoterThatMissedItsDemotionHelpsANewLeader starts two of three voters after a power cut. One of them has lost its
// vote and got it back while it was cut off. The other one leads, and does not know that both entries are committed.
func TestVoterThatMissedItsDemotionHelpsANewLeader(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		members := mesh.three(t)
		lost, heir, late := members[0], members[1], members[2]
		eventually(t, "all have the log", func() bool { return late.node.Status().Voters == len(members) })
		mesh.isolate(late, members...)
		eventually(t, "it loses its vote", func() bool { return lost.node.Demote(soon(t), late.cfg.NodeID) == nil })
		eventually(t, "it votes again", func() bool { return lost.node.Promote(soon(t), late.cfg.NodeID) == nil })
		closeNode(t, lost.node)
		closeNode(t, heir.node)
		mesh.heal()
		heir.restart(t)
		proposeTo(t, members[1:], "two of three")
	})
}
