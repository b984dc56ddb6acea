package replicate

import "testing"

// TestALargeCopyHasTime: a node that receives a manifest does not see the transfer of a blob on another node. If it
// asked a further node soon, each large blob would be transferred once more.
func TestALargeCopyHasTime(t *testing.T) {
	for _, test := range []struct {
		name   string
		size   int64
		here   bool
		copies bool // whether a transfer of 256 MiB/s has ended by then
	}{
		{"seen from its holder", 1 << 30, true, false},
		{"seen from another node", 1 << 30, false, true},
		{"small", 1 << 10, false, true},
	} {
		got := nudgeAfter(test.size, test.here)
		if needs := float64(test.size) / (256 << 20); (got.Seconds() > needs) != test.copies {
			t.Errorf("%s: another node is asked after %v, and the copy needs %.1f s", test.name, got, needs)
		}
	}
	if got := nudgeAfter(1<<50, false); got > pushWaits/2 {
		t.Errorf("another node is asked after %v, which leaves no time for it", got)
	}
}

func TestAFailedSendWakesNoPush(t *testing.T) {
	var arrived unrecordedCopies
	arrived.init()
	changed := arrived.changed()
	arrived.add(2, nil)
	select {
	case <-changed:
		t.Error("the push wakes up, although no copy has arrived")
	default:
	}
}
