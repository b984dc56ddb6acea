package tls

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

// CANotice is how long before its end a CA certificate is renewed, so that clients can get the next one.
const CANotice = authorityLast

// CADates has the ends of the certificates of the own authority.
type CADates struct {
	Hash        string // see [Peers.CAHash]
	Fingerprint string // of the present certificate
	End         time.Time
	FormerEnd   time.Time // of the certificate before the last renewal; zero if this node has not renewed one
}

// CADates returns false if clients cannot see the own authority. p may be nil.
func (p *Public) CADates() (d CADates, ok bool) {
	if p == nil || p.localCA == nil {
		return d, false
	}
	return p.localCA.issued.Load().dates, true
}

// dates returns the dates of a, which must be a result of authority.
func (k *caStore) dates(a *authority) CADates {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := CADates{Hash: caHash(a.cert), Fingerprint: fingerprint(a.cert), End: a.cert.NotAfter}
	if k.previous != nil && k.last == a {
		d.FormerEnd = k.previous.cert.NotAfter
	}
	return d
}

// EndingClientCAs returns the certificates in Config.ClientCA that expire soon or have expired, unless the file has a
// later one with the same subject. p may be nil.
func (p *Public) EndingClientCAs() (ending []*x509.Certificate) {
	if p == nil || p.clients == nil {
		return nil
	}
	all := *p.clients.certs.Load()
	for _, c := range all {
		replaces := func(next *x509.Certificate) bool {
			return bytes.Equal(next.RawSubject, c.RawSubject) && next.NotAfter.After(c.NotAfter)
		}
		if p.clock.now().After(renewBy(c, authorityNotice)) && !slices.ContainsFunc(all, replaces) {
			ending = append(ending, c)
		}
	}
	return ending
}
