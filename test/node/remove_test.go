package node_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// A node can be stopped as soon as its removal is answered. If it still had a vote, the last other node would have no
// majority.
func TestARemovedNodeHasNoVote(t *testing.T) {
	faketime.Parallel(t)
	one := startMember(t, "n1", 0, appliance.Config{VoteAfter: time.Millisecond, Election: quickVoters})
	token, err := one.local.Invite(t.Context(), time.Now().Add(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	startMember(t, "n2", 0, appliance.Config{Join: one.url, Token: token})
	voters := func() (n int) {
		all, err := one.local.Members(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range all {
			if m.Voter {
				n++
			}
		}
		return n
	}
	eventually(t, "both nodes have a vote", func() bool { return voters() == 2 })
	if err := one.local.RemoveMember(t.Context(), "n2", true); err != nil {
		t.Fatal(err)
	}
	if n := voters(); n != 1 {
		t.Errorf("%d nodes have a vote after the removal", n)
	}
}
