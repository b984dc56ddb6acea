package tls_test

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/tls"
)

type named interface{ Binding() ([]byte, error) }

// TestOnlyTheTwoEndsKnowTheNameOfAConnection compares the names at both ends of two.
func TestOnlyTheTwoEndsKnowTheNameOfAConnection(t *testing.T) {
	n := interim(t)
	l := n.BootstrapListener()
	var names [][]byte
	for range 2 {
		ends := make(chan named, 1)
		go func() { // ends with the connection that it waits for
			if c, err := l.Accept(); err == nil {
				ends <- c.(named)
			}
			close(ends)
		}()
		c, err := tls.DialBound(t.Context(), n.address)
		if err != nil {
			t.Fatal(err)
		}
		here, err := c.(named).Binding()
		there, err2 := (<-ends).Binding()
		if err := errors.Join(err, err2); err != nil || len(here) != 32 || !bytes.Equal(here, there) {
			t.Errorf("%x here, %x there, %v", here, there, err)
		}
		names = append(names, here)
		_ = c.Close()
	}
	if bytes.Equal(names[0], names[1]) {
		t.Error("two connections have one name")
	}
}

// interim is a node that is of no cluster yet.
func interim(t *testing.T) *node {
	t.Helper()
	n := &node{clock: &skewed{}, log: &logged{}}
	founded := founder(t, "unused")
	n.cfg = founded.cfg
	n.cfg.Dir, n.cfg.Server, n.cfg.Bootstrap, n.cfg.Now = t.TempDir(), "n.disk5", true, n.clock.now
	var err error
	if n.Peers, err = tls.OpenPeers(n.cfg); err != nil {
		t.Fatal(err)
	}
	at, err := n.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.address = at.String()
	t.Cleanup(func() { _ = n.Close() })
	return n
}

// TestWhoHasNoClusterLeavesItsDirectoryAlone has the clock jump meanwhile, and then gives
// the node an authority.
func TestWhoHasNoClusterLeavesItsDirectoryAlone(t *testing.T) {
	a, n := founder(t, "a.disk1"), interim(t)
	l := n.BootstrapListener()
	n.clock.set(20 * 365 * day)
	if _, err := n.CAHash(); err != nil {
		t.Error(err)
	}
	n.clock.set(0)
	if files, err := os.ReadDir(n.cfg.Dir); len(files) > 0 || err != nil {
		t.Errorf("it has %v, %v", files, err)
	}
	if _, err := a.Dial(t.Context(), tls.ProtocolRaft, n.address, ""); err == nil {
		t.Error("a member is let in")
	}
	if strings.Contains(n.log.String(), "level=WARN") {
		t.Errorf("log:\n%s", n.log)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	cert, key, err := a.Authority()
	if err != nil {
		t.Fatal(err)
	}
	if err := tls.InstallAuthority(n.cfg.Dir, cert, key); err != nil {
		t.Fatal(err)
	}
	if err := n.FinishBootstrap(); err != nil {
		t.Fatal(err)
	}
	if got := n.hash(t); got != a.hash(t) {
		t.Errorf("its authority is %s", got)
	}
	// Whoever came when nobody served is served by the next.
	go func() {
		<-time.After(50 * time.Millisecond)
		if c, err := n.HTTP().Accept(); err == nil {
			_ = c.Close()
		}
	}()
	c, err := a.Dial(t.Context(), tls.ProtocolPeer, n.address, "n.disk5")
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}
