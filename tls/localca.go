package tls

import (
	"cmp"
	cryptotls "crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/blobstore/durable"
)

// A localCA is the leaf that the authority of this registry signed for this server.
type localCA struct {
	caStore *caStore
	names   func() []string
	publish func([]byte) error // see Config.Publish
	log     *slog.Logger
	clock   clock
	span    time.Duration          // see Config.Validity
	atStart *cryptotls.Certificate // the leaf that the start has found, even with other names; may be nil

	issued atomic.Pointer[issuedCerts]
	looked atomic.Pointer[time.Time] // when newAddress has last returned true

	mu sync.Mutex // guards the fields below; held during a renewal and during disk writes
	// stored is the leaf in leaf.pem, or nil. A leaf that is issued while the clock is in doubt does not replace it.
	stored  *cryptotls.Certificate
	unsaved []byte // stored in PEM, until it is written
}

// An issuedCerts is the authority and the leaf that clients get. It is immutable; renew replaces it.
type issuedCerts struct {
	ca     *authority
	leaf   *cryptotls.Certificate
	bundle []byte // see Public.CA
	dates  CADates
}

func openLocalCA(cfg Config, keeper *caStore, c clock) (*localCA, error) {
	s := &localCA{caStore: keeper, publish: cfg.Publish, log: cfg.Log, clock: c, span: cfg.Validity}
	s.names = func() []string { return cfg.Names }
	if cfg.Local != nil {
		s.names = func() []string { return slices.Concat(cfg.Local(), cfg.Names) }
	} else if len(cfg.Names) == 0 {
		s.names = func() []string { return LocalNames() }
	}
	names, err := normalize(s.names())
	if err != nil {
		return nil, err
	}
	ca, err := keeper.authority(c.now())
	if err != nil {
		return nil, err
	}
	// A damaged leaf is replaced like a missing one. A name that is no longer needed is removed only here, because
	// addresses come and go while the machine runs.
	b, _ := os.ReadFile(s.leafPath())
	leaf, err := cryptotls.X509KeyPair(b, b)
	if err == nil && leaf.Leaf.CheckSignatureFrom(ca.cert) == nil {
		s.atStart = &leaf
		if slices.Equal(certNames(leaf.Leaf), names) {
			s.stored = &leaf
		}
	}
	return s, s.renew()
}

func (s *localCA) leafPath() string { return filepath.Join(s.caStore.dir, "leaf.pem") }

// renew takes over the present certificate of the authority, and replaces the leaf if that is needed. It writes
// nothing.
func (s *localCA) renew() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.clock.read()
	ca, err := s.caStore.authority(r.now)
	if err != nil {
		return err
	}
	names, err := normalize(s.names())
	if err != nil {
		return err
	}
	valid := leafTerm(r, s.span, ca, cmp.Or(s.stored, s.atStart))
	leaf, trouble := s.stored, valid.renewalReason(s.stored, ca, names)
	if old := s.issued.Load(); trouble != "" && !r.sure && old != nil {
		leaf, trouble = old.leaf, valid.renewalReason(old.leaf, ca, names)
	}
	if trouble != "" {
		var text []byte
		if leaf, text, err = newLeaf(ca, names, valid); err != nil {
			return fmt.Errorf("issue leaf: %w", err)
		}
		if r.sure {
			s.stored, s.unsaved = leaf, text
		} else {
			trouble = "the clock may be wrong"
		}
		s.log.Info("certificate issued", "reason", trouble, "names", names, "not_after", valid.end.UTC())
	}
	s.issued.Store(&issuedCerts{ca, leaf, s.caStore.bundle(ca), s.caStore.dates(ca)})
	return nil
}

// refresh renews the leaf, and writes the files that the disk lacks.
func (s *localCA) refresh() error {
	if err := s.renew(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var leafErr, copyErr error
	if s.unsaved != nil {
		// The file is not synced, because a leaf that a crash damaged is replaced.
		if leafErr = writeError(s.leafPath(), durable.WriteUnsynced(s.leafPath(), s.unsaved, 0o600)); leafErr == nil {
			s.unsaved = nil
		}
	}
	if s.publish != nil {
		copyErr = s.publish(s.issued.Load().bundle)
	}
	_, listErr := interfaceNames()
	return cmp.Or(unsaved(cmp.Or(copyErr, leafErr)), listErr)
}

// currentLeaf returns the leaf for a client that connects now. If the leaf is not valid now, shown renews it at once,
// without waiting for Run. That happens after the clock was set, or the machine has slept. It does the same
// for an address that the machine got after the start, for example by DHCP.
func (s *localCA) currentLeaf(conn net.Conn) *cryptotls.Certificate {
	leaf := s.issued.Load().leaf
	if now := s.clock.now(); now.Before(leaf.Leaf.NotBefore) || now.After(leaf.Leaf.NotAfter) || s.newAddress(leaf, conn) {
		if err := s.renew(); err == nil { // on an error, Run reports it
			leaf = s.issued.Load().leaf
		}
	}
	return leaf
}

// newAddress reports whether conn has arrived at an IP address that leaf lacks. It returns true at most once a second,
// because some addresses never get into a certificate. conn may be nil.
func (s *localCA) newAddress(leaf *cryptotls.Certificate, conn net.Conn) bool {
	if conn == nil {
		return false
	}
	local, ok := conn.LocalAddr().(*net.TCPAddr)
	if !ok || slices.ContainsFunc(leaf.Leaf.IPAddresses, local.IP.Equal) {
		return false
	}
	last := s.looked.Load()
	return (last == nil || time.Since(*last) >= time.Second) && s.looked.CompareAndSwap(last, new(time.Now()))
}
