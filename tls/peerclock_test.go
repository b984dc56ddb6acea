package tls_test

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/tls"
)

// wrongYears are years in which machines boot.
var wrongYears = []int{1970, 2010, 2036, 2106}

func untilYear(year int) time.Duration {
	return time.Until(time.Date(year, time.January, 1, 0, 0, 0, 0, time.UTC))
}

// bootedIn returns a further member whose clock is wrong from its start.
func (n *node) bootedIn(t *testing.T, year int) *node {
	t.Helper()
	dir := n.member(t, "unused").cfg.Dir
	clock := &skewed{by: untilYear(year)}
	return founder(t, "b.disk2", func(c *tls.PeersConfig) { c.Dir, c.Now = dir, clock.now })
}

func TestNoClockSeparatesMembers(t *testing.T) {
	for _, year := range wrongYears {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			a := founder(t, "a.disk1")
			b := a.bootedIn(t, year)
			fine(t, a, b)
			fine(t, b, a)
			c, err := tls.DialJoin(t.Context(), b.address, a.hash(t))
			if err != nil {
				t.Fatalf("join: %v", err)
			}
			_ = c.Close()
			a.clock.set(untilYear(1999)) // while it runs
			fine(t, a, b)
			fine(t, b, a)
		})
	}
}

func TestTheDatesOfANodeCertificateAreIgnored(t *testing.T) {
	a := founder(t, "a.disk1")
	for _, year := range wrongYears {
		cert := a.authority(t).papers("b.disk2", func(c *x509.Certificate) {
			c.NotBefore = time.Now().Add(untilYear(year))
			c.NotAfter = c.NotBefore.Add(7 * day)
		})
		if got, err := offer(t.Context(), a.address, &cert, tls.ProtocolPeer); err != nil || got != "\x00" {
			t.Errorf("%d, accepting: %q, %v", year, got, err)
		}
		c, err := a.Dial(t.Context(), tls.ProtocolPeer, strictNode(t, a, cert), "b.disk2")
		if err != nil {
			t.Fatalf("%d, dialing: %v", year, err)
		}
		_ = c.Close()
	}
}

func TestANodeWithAWrongClockHasAValidCertificate(t *testing.T) {
	a := founder(t, "a.disk1")
	cert := a.authority(t).papers("old.disk3", func(*x509.Certificate) {})
	for _, year := range wrongYears {
		c, err := a.bootedIn(t, year).Dial(t.Context(), tls.ProtocolPeer, strictNode(t, a, cert), "")
		if err != nil {
			t.Fatalf("%d: %v", year, err)
		}
		_ = c.Close()
	}
}

// strictNode accepts one connection, and lets crypto/tls check the chain with its dates.
func strictNode(t *testing.T, of *node, cert cryptotls.Certificate) (address string) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(of.authority(t).cert)
	l, err := cryptotls.Listen("tcp", "127.0.0.1:0", &cryptotls.Config{
		Certificates: []cryptotls.Certificate{cert}, NextProtos: []string{tls.ProtocolPeer},
		ClientAuth: cryptotls.RequireAndVerifyClientCert, ClientCAs: roots,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() { // ends with its connection, or with the listener
		if c, err := l.Accept(); err == nil {
			_, _ = c.Write([]byte{0})
			_ = c.Close()
		}
	}()
	return l.Addr().String()
}
