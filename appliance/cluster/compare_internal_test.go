package cluster

import (
	"testing"

	"skerry.dev/skerry/appliance/cluster/peer"
)

func TestOnlyACommonIndexDecidesAComparison(t *testing.T) {
	var c comparison
	for _, poll := range []struct {
		name                string
		applied, index, sum uint64
		differs             bool
	}{
		{"equal", 20, 20, 20, false},
		{"older release", 20, 0, 0, false},
		{"too far behind", 20, 5, 99, false},
		{"ahead", 20, 30, 30, false},
		{"ahead and different", 30, 40, 99, false},
		{"reached", 40, 50, 99, true},
		{"no checksum", 40, 0, 0, true},
		{"behind and equal again", 60, 55, 55, false},
	} {
		totalAt := func(index uint64) (uint64, bool) { return min(index, poll.applied), index >= 10 }
		c = c.next(peer.Total{Index: poll.index, Sum: poll.sum}, poll.applied, totalAt)
		if c.differs != poll.differs {
			t.Errorf("%s: differs is %v", poll.name, c.differs)
		}
	}
}
