package tls_test

import (
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/test/refused"
	"skerry.dev/skerry/tls"
)

// known is where a cluster knows its servers.
type known struct {
	mu sync.Mutex
	at map[string]string
}

func (k *known) address(server string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.at[server]
}

// moved has b at another address.
func (k *known) moved(address string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.at["b.disk2"] = address
}

// twins are a node a, a server b of its cluster, and where a knows b.
func twins(t *testing.T) (a, b *node, at *known) {
	t.Helper()
	at = &known{at: map[string]string{}}
	a = founder(t, "a.disk1", func(c *tls.PeersConfig) { c.Address = at.address })
	b = a.member(t, "b.disk2")
	at.moved(b.address)
	return a, b, at
}

// copied is another process with the data directory of n.
func (n *node) copied(t *testing.T) *node {
	t.Helper()
	return founder(t, n.cfg.Server, func(c *tls.PeersConfig) { c.Dir = n.cfg.Dir })
}

// refusedAsTwin fails unless to refuses from because of another process at an address.
func refusedAsTwin(t *testing.T, from, to *node, at string) {
	t.Helper()
	for _, protocol := range []string{tls.ProtocolRaft, tls.ProtocolPeer} {
		_, err := from.Dial(t.Context(), protocol, to.address, to.cfg.Server)
		if !errors.Is(err, tls.ErrDuplicate) || !errors.Is(err, tls.ErrRefused) || !strings.Contains(err.Error(), at) {
			t.Errorf("%s: %v, want ErrTwin that names %s", protocol, err, at)
		}
	}
}

// ended waits until the other side has closed a connection.
func ended(t *testing.T, c net.Conn) {
	t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the connection did not end: %v", err)
	}
}

func TestACopyIsRefusedWhileTheOriginalRuns(t *testing.T) {
	a, b, _ := twins(t)
	for _, before := range []bool{false, true} { // whether the original was met before
		if before {
			fine(t, b, a)
		}
		refusedAsTwin(t, b.copied(t), a, b.address)
	}
	fine(t, b, a)
	a.log.holds(t, "WARN", "node rejected", "server=b.disk2", "copied")
	seen := a.Duplicates()
	if len(seen) != 1 || seen[0].Server != "b.disk2" || seen[0].At != b.address || seen[0].From != "127.0.0.1" {
		t.Errorf("twins %+v", seen)
	}
	a.clock.set(time.Hour)
	if seen := a.Duplicates(); len(seen) != 0 {
		t.Errorf("an hour later: %+v", seen)
	}
}

func TestACopyFindsOutByItself(t *testing.T) {
	a, b, _ := twins(t)
	copied := b.copied(t)
	err := copied.CheckDuplicate(t.Context(), b.address)
	if !errors.Is(err, tls.ErrDuplicate) || !strings.Contains(err.Error(), b.address) {
		t.Errorf("a copy: %v", err)
	}
	b.log.holds(t, "WARN", "server=b.disk2", "copied")
	if seen := b.Duplicates(); len(seen) != 1 {
		t.Errorf("the original saw %+v", seen)
	}
	for what, address := range map[string]string{
		"itself": copied.address, "no server": refused.Address(t), "another server": a.address,
	} {
		if err := copied.CheckDuplicate(t.Context(), address); err != nil {
			t.Errorf("%s is taken for a twin: %v", what, err)
		}
	}
}

// TestARestartIsNotTakenForACopy has a connection of the last process left over, as
// after a loss of power.
func TestARestartIsNotTakenForACopy(t *testing.T) {
	a, b, at := twins(t)
	left := dial(t, b, tls.ProtocolRaft, a)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	next := b.copied(t)
	at.moved(next.address) // one address, in truth
	fine(t, next, a)
	ended(t, left)
	if seen := a.Duplicates(); len(seen) != 0 {
		t.Errorf("twins %+v", seen)
	}
}

// A node that has moved waits only for one short probe of its old address.
func TestANodeThatMovesIsLetIn(t *testing.T) {
	a, b, at := twins(t)
	fine(t, b, a)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}

	a.clock.stop() // the result of a probe does not expire
	silent := listenSilently(t)
	for _, old := range []string{b.address, silent.Addr().String(), a.address} {
		at.moved(old)
		next := b.copied(t)
		fine(t, next, a)
		fine(t, next, a)
	}

	probes := queued(t, silent)
	if wait := time.Duration(probes) * tls.WhoMax; probes > 1 || wait > 2*time.Second {
		t.Errorf("the node waited %s for %d probes of the silent address, want one probe and at most 2s", wait, probes)
	}
}

// queued accepts and counts the connections that a listener has got so far. A connection of its own marks their end.
func queued(t *testing.T, l net.Listener) int {
	t.Helper()
	last, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = last.Close() }()

	for n := 0; ; n++ {
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		if c.RemoteAddr().String() == last.LocalAddr().String() {
			return n
		}
	}
}

// TestOnlyOneGoesOnWhenBothWereLetIn cuts the original off for a while.
func TestOnlyOneGoesOnWhenBothWereLetIn(t *testing.T) {
	a, b, at := twins(t)
	original := dial(t, b, tls.ProtocolRaft, a)
	at.moved(refused.Address(t))
	copied := b.copied(t)
	second := dial(t, copied, tls.ProtocolRaft, a)
	a.clock.set(10 * time.Second)
	a.CheckPeers()
	for _, c := range []net.Conn{original, second} {
		if _, err := says(c, "hi"); err != nil {
			t.Errorf("while nobody knows better: %v", err)
		}
	}
	at.moved(b.address) // it is back
	a.CheckPeers()
	ended(t, second)
	if _, err := says(original, "hi"); err != nil {
		t.Errorf("the original was cut off: %v", err)
	}
	refusedAsTwin(t, copied, a, b.address)

	at.moved(copied.address) // or the cluster got used to the copy meanwhile
	a.CheckPeers()
	ended(t, original)
	refusedAsTwin(t, b, a, copied.address)
	fine(t, copied, a)
}

func TestAProcessStaysItselfAsTimePasses(t *testing.T) {
	a, b, _ := twins(t)
	fine(t, b, a)
	a.clock.set(26 * time.Hour)
	b.clock.set(26 * time.Hour)
	fine(t, b, a)
	if seen := a.Duplicates(); len(seen) != 0 {
		t.Errorf("twins %+v", seen)
	}
}

func TestACertificateWithoutAProcessHasNoTwin(t *testing.T) {
	a, b, _ := twins(t)
	old := a.authority(t).papers("b.disk2", func(*x509.Certificate) {})
	fine(t, b, a)
	if got, err := offer(t.Context(), a.address, &old, tls.ProtocolPeer); err != nil || got != "\x00" {
		t.Errorf("%q, %v", got, err)
	}
}
