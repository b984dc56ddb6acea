package storage

import (
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

// After a boot, the nodes of a machine write their notes one after the other. Copies must not move meanwhile.
func TestABootDoesNotSplitAMachine(t *testing.T) {
	n, now := placementNotes{machine: "new"}, time.Now()
	together := func(first, second string, after time.Duration) bool {
		now = now.Add(after)
		n.update(map[meta.NodeID]placementNote{1: {Machine: first}, 2: {Machine: second}}, 1, now)
		a, _ := n.of(1)
		b, _ := n.of(2)
		return a == b
	}
	if !together("old", "old", 0) || !together("new", "old", time.Minute) || !together("new", "new", time.Minute) {
		t.Error("the nodes count as two machines during a boot")
	}
	if !together("new", "moved", time.Hour) || together("new", "moved", machinesSettle) {
		t.Error("a node that has moved must count as another machine after a while, and not before")
	}
}
