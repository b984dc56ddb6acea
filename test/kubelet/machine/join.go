package machine

import (
	"fmt"
	"testing"
)

// Join boots a further machine, node2 to node9, and waits until it is a ready node in the cluster of m. m must come
// from [Start].
func (m *Machine) Join(t testing.TB, number int) *Machine {
	t.Helper()
	return start(t, fmt.Sprint("NUMBER=", number), "FIRST="+m.state)
}

// Unplug disconnects a machine that has joined m. No connection is closed, and its pods still count as ready.
func (m *Machine) Unplug(t testing.TB, name string) {
	t.Helper()
	m.Run(t, "ip link set "+name+" down")
}
