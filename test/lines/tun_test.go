//go:build lines

package lines_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/wait"
)

const shorePort = 5000

var tunCount atomic.Int64

// A tun is a line for the kernel's own TCP. It swaps the addresses of each packet and hands the packet back. So a
// server that listens at near is reached over the line as far.
type tun struct {
	near, far string
	carried   [2]atomic.Int64 // bytes, by direction
	state     atomic.Pointer[tunState]
}

// The directions of a line.
const toShore, toShip = 0, 1

type tunState struct {
	fault
	began time.Time
}

type packet struct {
	bytes   []byte
	arrives time.Time
}

// newTun returns a good line. The test must have a network namespace of its own.
func newTun(t *testing.T) *tun {
	n := tunCount.Add(1)
	name, near, far := fmt.Sprint("line", n), fmt.Sprintf("10.77.%d.1", n), fmt.Sprintf("10.77.%d.2", n)
	device := openTun(t, name)
	for _, args := range [][]string{
		{"address", "add", near, "dev", name},
		{"link", "set", name, "up", "txqueuelen", "5000"},
		{"route", "add", far, "dev", name, "congctl", "cubic"},
	} {
		if out, err := exec.CommandContext(t.Context(), "ip", args...).CombinedOutput(); err != nil {
			t.Fatalf("ip %q: %v: %s", args, err, out)
		}
	}
	l := &tun{near: fmt.Sprint(near, ":", shorePort), far: fmt.Sprint(far, ":", shorePort)}
	l.spoil(fault{})
	var flying [2]chan packet
	for direction := range flying {
		flying[direction] = make(chan packet, 5000)
		go func() { // ends when the device is closed
			for p := range flying[direction] {
				wait.For(t.Context(), time.Until(p.arrives))
				n, _ := device.Write(p.bytes) // a line may lose packets
				l.carried[direction].Add(int64(n))
			}
		}()
	}
	go l.read(device, flying)
	return l
}

func openTun(t *testing.T, name string) *os.File {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	request, _ := unix.NewIfreq(name) // the name is short
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		t.Fatal(err)
	}
	device := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { _ = device.Close() })
	return device
}

// spoil sets the fault of the line, and starts its counts again.
func (l *tun) spoil(f fault) {
	l.state.Store(&tunState{f, time.Now()})
	l.carried[toShore].Store(0)
	l.carried[toShip].Store(0)
}

// read queues or drops each packet, until the device is closed.
func (l *tun) read(device *os.File, flying [2]chan packet) {
	defer close(flying[toShore])
	defer close(flying[toShip])
	var free [2]time.Time
	for {
		p := make([]byte, 2048)
		n, err := device.Read(p)
		if err != nil {
			return
		}
		s, isIPv4 := l.state.Load(), p[0]>>4 == 4
		if !isIPv4 || s.downFor(time.Since(s.began)) > 0 {
			continue
		}
		p[15], p[19] = p[19], p[15] // the last bytes of the two addresses; the checksums stay right
		direction := toShore
		if sourcePort := binary.BigEndian.Uint16(p[20:]); sourcePort == shorePort {
			direction = toShip
		}
		takes := time.Duration(0)
		if s.kbit > 0 {
			if takes = max(time.Until(free[direction]), 0) + s.timeFor(n); takes > s.timeFor(s.queue) {
				continue
			}
		}
		free[direction] = time.Now().Add(takes)
		flying[direction] <- packet{p[:n], free[direction].Add(oneWay)}
	}
}
