package tls

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/times"
)

// A Status describes the certificates of a server.
type Status struct {
	// Certificates are the certificates in use. That of the server itself comes last.
	Certificates []ServedCertificate
	// Error is an error that does not belong to one certificate, or "".
	Error string
}

// The sources of certificates.
const (
	FromOwnCA = "own CA"
	FromFiles = "files"
	FromACME  = "acme"
	FromHosts = "hosts"
)

// ServedCertificate describes one certificate, or a name that has none yet.
type ServedCertificate struct {
	From     string    // the source, such as FromFiles
	Names    []string  // in the certificate
	Issuer   string    // common name of the issuer
	NotAfter time.Time // the first end in the chain; zero if there is no certificate yet
	RenewBy  time.Time // later than this, an operator must act; in the past if clients refuse the certificate
	Error    string    // why it cannot be used or renewed, or ""
}

// Status returns the state of the certificates. It reads only memory.
func (p *Public) Status() Status {
	var s Status
	for _, h := range p.hosts.Load().list() {
		s.Certificates = append(s.Certificates, p.served(FromHosts, h.Load(), h.names, h.certSource()))
	}
	if p.acme != nil {
		for _, name := range slices.Sorted(maps.Keys(p.acme.names)) {
			c := ServedCertificate{From: FromACME, Names: []string{name}, Error: p.statusLog.of(partACME + name)}
			if got := p.acme.names[name].cert.Load(); got != nil {
				c = p.served(FromACME, got.chain, nil, partACME+name)
			}
			s.Certificates = append(s.Certificates, c)
		}
	}
	if p.files != nil {
		s.Certificates = append(s.Certificates, p.served(FromFiles, p.files.Load(), p.files.names(), partFiles))
	}
	if p.localCA != nil {
		leaf := p.localCA.issued.Load().leaf.Leaf
		s.Certificates = append(s.Certificates, ServedCertificate{
			From: FromOwnCA, Names: certNames(leaf), Issuer: leaf.Issuer.CommonName, NotAfter: leaf.NotAfter,
			RenewBy: renewBy(leaf, leafNotice), Error: p.statusLog.of(partSelf),
		})
	}
	s.Error = cmp.Or(p.statusLog.of(partClients), p.statusLog.of(partACME), p.statusLog.of(partAuthority))
	return s
}

// served describes the chain that a part has in use for some names.
func (p *Public) served(from string, c *chain, names []string, part string) ServedCertificate {
	s := ServedCertificate{
		From: from, Names: certNames(c.cert.Leaf), Issuer: c.cert.Leaf.Issuer.CommonName,
		NotAfter: c.End(), RenewBy: c.End(), Error: p.statusLog.of(part),
	}
	for _, needed := range c.Needed {
		s.RenewBy = times.Earlier(s.RenewBy, renewBy(needed, leafNotice))
	}
	if _, err := c.refusal(p.clock.now(), names); err != nil {
		s.Error = cmp.Or(s.Error, err.Error())
		s.RenewBy = times.Earlier(s.RenewBy, p.clock.now().Add(-time.Since(p.opened)))
	}
	return s
}

// Problems returns the errors in the status as sentences. It leaves out hosts; see [Public.HostError]. p may be nil.
func (p *Public) Problems() (all []string) {
	if p == nil {
		return nil
	}
	s := p.Status()
	for _, c := range s.Certificates {
		switch {
		case c.Error == "" || c.From == FromHosts:
		case c.From == FromACME:
			all = append(all, "ACME certificate for "+strings.Join(c.Names, ", ")+": "+c.Error)
		default:
			all = append(all, c.Error)
		}
	}
	if s.Error != "" {
		all = append(all, s.Error)
	}
	return all
}
