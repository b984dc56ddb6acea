//go:build cluster

package cluster

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/opencontainers/go-digest"
)

// The faults in this file affect one machine: its network, its disk or its clock.

// delayPackets delays the packets to one node.
func (x *chaosRun) delayPackets() {
	stop := x.randomNode().slow(time.Duration(20+x.rand.IntN(300)) * time.Millisecond)
	x.wait(2000, 8000)
	stop()
}

// dropPackets drops some of the packets to one node.
func (x *chaosRun) dropPackets() {
	x.randomNode().lossy(5 + x.rand.IntN(30))
	x.wait(2000, 8000)
	x.heal()
}

// fillDisk fills the disk of a node, and then frees the space. The node may exit, and is then restarted as a supervisor
// would do.
func (x *chaosRun) fillDisk() {
	n := x.randomNode()
	n.disk.fill()
	x.wait(2000, 8000)
	n.disk.free()
	x.wait(1500, 2500) // if the node exits, it does so within this time
	x.restartIfExited(n)
}

// stallDisk makes the disk of a node hang repeatedly.
func (x *chaosRun) stallDisk() {
	n := x.randomNode()
	for range 3 + x.rand.IntN(5) {
		n.disk.hang()
		x.wait(100, 1500)
		n.disk.resume()
		x.wait(10, 200)
	}
}

// corruptBlob flips a bit in one copy of a replicated blob, and scrubs the node until the copy is repaired.
func (x *chaosRun) corruptBlob() {
	a := x.writes.randomArtifact(x.rand, func(*artifact) bool { return true })
	n := x.randomNode()
	if a == nil {
		return
	}
	b := a.blobs[x.rand.IntN(len(a.blobs))]
	x.writes.markCorrupt(b.digest)
	if err := flip(n.blobFile(b.digest), int64(x.rand.IntN(b.size))); errors.Is(err, os.ErrNotExist) {
		return // this node has no copy, or the blob was collected
	} else if err != nil {
		x.t.Fatal(err)
	}
	x.eventually(fmt.Sprintf("%s heals %s", n.name, b.digest), func() error {
		got, err := os.ReadFile(n.blobFile(b.digest))
		if err != nil || digest.FromBytes(got) == b.digest {
			return nil // repaired, or no longer needed here
		}
		_, err = n.tryCommand("scrub") // fails because it finds the damage
		return fmt.Errorf("it has other bytes; %w", err)
	})
}

// flip changes one bit of a file in place, as a failing disk does.
func flip(path string, at int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	p := make([]byte, 1)
	if _, err := f.ReadAt(p, at); err != nil {
		return errors.Join(err, f.Close())
	}
	p[0] ^= 1
	_, err = f.WriteAt(p, at)
	return errors.Join(err, f.Close())
}

// clockSet steps the clock of a node several times, and then corrects it.
func (x *chaosRun) clockSet() {
	n := x.randomNode()
	for range 1 + x.rand.IntN(3) {
		unit := []time.Duration{time.Second, 24 * time.Hour}[x.rand.IntN(2)] // up to an hour, or up to ten years
		n.SetClock(time.Duration(x.rand.IntN(7200)-3600) * unit)
		x.wait(500, 3000)
	}
	n.SetClock(0)
}

// clockLost starts a node with a clock that is a month off, and later corrects the clock.
func (x *chaosRun) clockLost() {
	const month = 30 * 24 * time.Hour
	n := x.randomNode()
	x.killNode(n)
	n.Options.Ahead = -month
	if !x.long && x.rand.IntN(2) == 0 {
		n.Options.Ahead = month // only with a short grace, because this would end a long one
	}
	x.startNodes(n)
	x.wait(1000, 5000)
	n.SetClock(0)
}
