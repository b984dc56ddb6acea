package tls_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/tls"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// withKeyFile starts a node with the authority of first, which may be nil, and with the keys in a file.
func withKeyFile(t *testing.T, first *node, server, keyFile string) *node {
	t.Helper()
	return founder(t, server, func(c *tls.PeersConfig) {
		c.KeyFile = keyFile
		if first == nil {
			return
		}
		cert, key, err := first.Authority()
		if err := errors.Join(err, tls.InstallAuthority(c.Dir, cert, key)); err != nil {
			t.Fatal(err)
		}
	})
}

// threeWithKeys returns a cluster whose nodes know each other's keys, but do not require them.
func threeWithKeys(t *testing.T) (a, b, c *node) {
	t.Helper()
	dir := t.TempDir()
	a = withKeyFile(t, nil, "a.1", filepath.Join(dir, "a"))
	b = withKeyFile(t, a, "b.1", filepath.Join(dir, "b"))
	c = withKeyFile(t, a, "c.1", filepath.Join(dir, "c"))
	for _, n := range []*node{a, b, c} {
		n.SetNodeKeys(keysOf(a, b, c), false)
	}
	return a, b, c
}

func keysOf(nodes ...*node) map[string]string {
	keys := map[string]string{}
	for _, n := range nodes {
		keys[n.cfg.Server] = must(n.NodeKey(""))
	}
	return keys
}

// apart fails if either node can connect to the other.
func apart(t *testing.T, member, other *node) {
	t.Helper()
	if _, err := other.Dial(t.Context(), tls.ProtocolRaft, member.address, ""); err == nil {
		t.Errorf("%s accepts %s", member.cfg.Server, other.cfg.Server)
	}
	if _, err := member.Dial(t.Context(), tls.ProtocolRaft, other.address, ""); err == nil {
		t.Errorf("%s connects to %s", member.cfg.Server, other.cfg.Server)
	}
}

func TestRequiredKeysLockOutTheAuthority(t *testing.T) {
	a, b, c := threeWithKeys(t)
	stays := dial(t, b, tls.ProtocolRaft, a)
	from, to := dial(t, c, tls.ProtocolRaft, a), dial(t, a, tls.ProtocolRaft, c)
	a.SetNodeKeys(keysOf(a, b), true)

	if _, err := says(stays, "hi"); err != nil {
		t.Errorf("a member's connection was closed: %v", err)
	}
	if _, err := says(from, "hi"); err == nil {
		t.Error("the connection from the removed node is open")
	}
	if _, err := says(to, "hi"); err == nil {
		t.Error("the connection to the removed node is open")
	}
	fine(t, b, a)
	apart(t, a, c)
	apart(t, a, a.member(t, "new.1"))
	sameName := a.member(t, b.cfg.Server)
	apart(t, a, sameName)
	if _, err := a.Dial(t.Context(), tls.ProtocolPeer, sameName.address, b.cfg.Server); !errors.Is(err, tls.ErrNodeKey) {
		t.Errorf("a node without its key: %v", err)
	}
}

func TestANodeThatMissedTheRotationsStillKnowsTheOthers(t *testing.T) {
	a, b, down := threeWithKeys(t)
	copyFile := filepath.Join(t.TempDir(), "node.key")
	if err := os.WriteFile(copyFile, must(os.ReadFile(a.cfg.KeyFile)), 0o600); err != nil {
		t.Fatal(err)
	}
	oldDisk := withKeyFile(t, a, a.cfg.Server, copyFile)
	first, second := must(a.NodeKey("")), must(a.NodeKey("lockout"))
	if first == second || must(a.NodeKey("lockout")) != second || a.ShownNodeKey() != second {
		t.Fatal("a label must replace the key exactly once")
	}
	if restarted := withKeyFile(t, a, "other", a.cfg.KeyFile); must(restarted.NodeKey("lockout")) != second {
		t.Error("the new key is not in the file")
	}
	ca := must(tls.NewAuthority(time.Now()))
	for _, n := range []*node{a, b} {
		n.SetNodeKeys(keysOf(a, b, down), true)
		if err := n.SetAuthority(ca, nil); err != nil {
			t.Fatal(err)
		}
	}
	fine(t, a, down)
	fine(t, down, a)
	fine(t, b, a)
	apart(t, b, oldDisk)
}

func TestANodeCanMissFifteenLockoutsAndLearnsTheCauseAfterMore(t *testing.T) {
	a, b, down := threeWithKeys(t)
	for i := range 15 {
		must(a.NodeKey(strconv.Itoa(i)))
	}
	a.SetNodeKeys(keysOf(a, b, down), true)
	if err := a.SetAuthority(must(tls.NewAuthority(time.Now())), nil); err != nil {
		t.Fatal(err)
	}
	fine(t, a, down)
	fine(t, down, a)
	must(a.NodeKey("one more"))
	if _, err := down.Dial(t.Context(), tls.ProtocolPeer, a.address, a.cfg.Server); !errors.Is(err, tls.ErrNodeKey) {
		t.Errorf("got %v, want ErrNodeKey", err)
	}
}

func TestBeforeARotationOnlyTheAuthorityCounts(t *testing.T) {
	a, b, _ := threeWithKeys(t)
	otherCA := withKeyFile(t, nil, b.cfg.Server, b.cfg.KeyFile)
	otherCA.SetNodeKeys(keysOf(a, b), false)
	apart(t, a, otherCA)
	fine(t, a.member(t, "without.key"), a)
}

func TestARotatedAuthoritySurvivesACrashBetweenItsFiles(t *testing.T) {
	a := founder(t, "a.1")
	public := must(tls.OpenPublic(tls.Config{Peers: a.Peers, Names: []string{"r.example"}, Log: a.cfg.Log}))
	old, next := public.CA(), must(tls.NewAuthority(time.Now()))
	if err := a.SetAuthority(tls.Authority{}, next.Cert); err != nil {
		t.Fatal(err)
	}
	if both := public.CA(); !bytes.HasPrefix(both, old) || !bytes.HasSuffix(both, next.Cert) ||
		!x509.NewCertPool().AppendCertsFromPEM(both) {
		t.Errorf("while the next CA is published, clients get:\n%s", both)
	}
	if err := a.SetAuthority(next, nil); err != nil || !bytes.Equal(public.CA(), next.Cert) {
		t.Fatalf("%v; clients get:\n%s", err, public.CA())
	}
	if issuer := public.Status().Certificates[0].Issuer; !strings.Contains(a.log.String(), "authority replaced") ||
		issuer != must(parsePEM(next.Cert)).Subject.CommonName {
		t.Errorf("the certificate for clients is from %s; log:\n%s", issuer, a.log)
	}

	certFile := filepath.Join(a.cfg.Dir, "ca.crt")
	if err := os.WriteFile(certFile, old, 0o600); err != nil { // as if only the key had been written
		t.Fatal(err)
	}
	again := must(tls.OpenPublic(tls.Config{Dir: a.cfg.Dir, Log: slog.New(slog.DiscardHandler)}))
	if !bytes.Equal(again.CA(), next.Cert) || !bytes.Equal(must(os.ReadFile(certFile)), next.Cert) {
		t.Errorf("after the crash, the CA is:\n%s", again.CA())
	}
}

func parsePEM(text []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(text)
	return x509.ParseCertificate(block.Bytes)
}

func TestAFetchKeepsTheNextAuthority(t *testing.T) {
	ours, next := newIssuer(t, "ours"), newIssuer(t, "next")
	both := slices.Concat(ours.pem, next.pem)
	if got, err := tls.FetchCA(t.Context(), handing(t, ours, write(both), "127.0.0.1")); !bytes.Equal(got, both) {
		t.Errorf("%v: %q, want both certificates", err, got)
	}
	// The fingerprint covers only the first certificate, so that one must authenticate the download.
	if _, err := tls.FetchCA(t.Context(), handing(t, next, write(both), "127.0.0.1")); err == nil {
		t.Error("a server of the second authority was accepted")
	}
}
