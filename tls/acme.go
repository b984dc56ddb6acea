package tls

import (
	"cmp"
	"context"
	cryptotls "crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"

	"skerry.dev/skerry/appliance/times"
)

// LetsEncrypt is the default of ACME.Directory.
const LetsEncrypt = certmagic.LetsEncryptProductionCA

// challengeProto is the application protocol of TLS-ALPN-01 (RFC 8737).
const challengeProto = "acme-tls/1"

// ACME configures an ACME server as a source of certificates. By setting it, the operator agrees to the terms of the
// server.
type ACME struct {
	// Directory is the URL of the ACME server's directory. Empty means [LetsEncrypt].
	Directory string
	// Email is the contact address for the operators of the ACME server; optional.
	Email string
	// CAFile has the authorities that may sign the directory's own certificate. Empty means the authorities of the
	// system. This file and the other ones are read again before each request.
	CAFile string
	// EABID and EABKeyFile are the key identifier of an external account (RFC 8555, section 7.3.4), and the file with
	// its key in base64. Both are optional.
	EABID, EABKeyFile string
	// KeyType is the type of new keys. Empty means [KeyECDSA]. A change applies from the next renewal.
	KeyType KeyType
	// Profile is the name of the profile to request; optional. A change applies from the next renewal.
	Profile string
	// Names are host names. Each gets a certificate of its own. The ACME server must reach this server under each name,
	// unless DNS is set. Wildcards need DNS. IP addresses are skipped, unless Addresses is set.
	Names     []string
	Addresses bool
	// DNS, if not nil, proves the names by DNS-01.
	DNS *DNS
	// HTTP is the address of the listener that serves [Public.Challenge]. The ACME server must reach it at port 80 of
	// each name, for HTTP-01. If HTTP is empty, TLS-ALPN-01 is used: the ACME server must reach the listener given to
	// Wrap at port 443.
	HTTP string
	// Storage keeps the account and the certificates. It is required.
	Storage Storage
}

// An acmeSource requests certificates from an ACME server and chooses the certificate for a client.
type acmeSource struct {
	cfg       ACME
	log       *slog.Logger
	now       func() time.Time
	statusLog *statusLog
	names     map[string]*acmeName // the map is immutable, its values are not
	// translated is an address in names that no interface has, so a router forwards it to this machine; or "".
	translated string

	public atomic.Pointer[string]     // address of the listener given to Wrap
	client atomic.Pointer[acmeClient] // nil unless run is active
	kick   chan struct{}              // wakes run to retry at once
}

// An acmeName is a host name with its certificate.
type acmeName struct {
	name string
	cert atomic.Pointer[acmeCert] // the last good one; nil if there never was one

	// Owned by run.
	next time.Time     // earliest time of the next request, by the monotonic clock
	wait time.Duration // last delay after a failure; 0 after a success
}

// An acmeCert is a certificate of the ACME server. It is immutable.
type acmeCert struct {
	*chain
	// lasts is a time of the monotonic clock. The certificate is in use until then, even if the clock of this machine
	// is set beyond its end.
	lasts time.Time
}

// found returns the certificate as one that was read at the time now.
func found(c *chain, now time.Time) *acmeCert {
	return &acmeCert{c, time.Now().Add(c.End().Sub(times.Later(now, c.Begin())))}
}

// Check returns an error if the configuration cannot work, or if one of its files is unusable. It needs no Storage, and
// does not contact a server.
func (c ACME) Check() error {
	u, err := url.Parse(cmp.Or(c.Directory, LetsEncrypt))
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return fmt.Errorf("ACME directory %q: the URL must start with https://", c.Directory)
	}
	if _, err := c.certified(); err != nil {
		return err
	}
	if _, err := c.credentials(); err != nil || c.DNS == nil {
		return err
	}
	return c.DNS.check()
}

// certified returns the names that get a certificate.
func (c ACME) certified() ([]string, error) {
	names, err := normalize(c.Names)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return net.ParseIP(n) != nil && !c.Addresses })
	for _, n := range names {
		switch {
		case strings.HasPrefix(n, "*.") && c.DNS == nil:
			return nil, fmt.Errorf("name %s: only DNS-01 can prove a wildcard; set acme-dns-server, or list the names", n)
		case net.ParseIP(n) != nil && c.DNS != nil:
			return nil, fmt.Errorf("name %s: DNS-01 cannot prove an IP address; remove acme-addresses or acme-dns-server", n)
		}
	}
	if len(names) == 0 {
		return nil, errors.New("ACME needs at least one host name; for IP addresses, set acme-addresses")
	}
	return names, nil
}

// openACME checks cfg and loads the saved certificates. It does not contact the server, because a node must start
// without it.
func openACME(cfg ACME, log *slog.Logger, now func() time.Time, d *statusLog) (*acmeSource, error) {
	if cfg.Storage == nil {
		return nil, errors.New("config: ACME.Storage is required")
	}
	cfg.Directory = cmp.Or(cfg.Directory, LetsEncrypt)
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	names, err := cfg.certified()
	if err != nil {
		return nil, err
	}
	a := &acmeSource{
		cfg: cfg, log: log, now: now, statusLog: d, names: map[string]*acmeName{}, kick: make(chan struct{}, 1),
	}
	local := LocalNames()
	for _, n := range names {
		a.names[n] = &acmeName{name: n}
		if net.ParseIP(n) != nil && !slices.Contains(local, n) {
			a.translated = cmp.Or(a.translated, n)
		}
	}
	return a, a.loadAll()
}

// loadAll loads the saved certificates of this node. A damaged one is logged and later issued again.
func (a *acmeSource) loadAll() error {
	g, err := newACMEClient(a, "", acmeCredentials{})
	if err != nil {
		return err
	}
	defer g.stop()
	for _, n := range a.names {
		c, err := g.load(context.Background(), n.name)
		if err == nil {
			n.cert.Store(found(c, a.now()))
		} else if !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn("cannot load saved certificate", "name", n.name, "err", err)
		}
	}
	return nil
}

// pick returns the chain for a name, or nil if there is none that clients accept. A client that connects to an IP
// address sends no name, so the address of conn counts then.
func (a *acmeSource) pick(name string, conn net.Conn) *chain {
	if name == "" && a.cfg.Addresses && conn != nil {
		name, _, _ = net.SplitHostPort(conn.LocalAddr().String())
		if a.names[name] == nil && !net.ParseIP(name).IsLoopback() {
			name = a.translated
		}
	}
	n := lookUp(a.names, name)
	if n == nil {
		return nil
	}
	c := n.cert.Load()
	if c == nil || a.now().After(c.cert.Leaf.NotAfter) && time.Now().After(c.lasts) {
		return nil
	}
	return c.chain
}

// isChallenge reports whether the client is an ACME server that checks a TLS-ALPN-01 challenge.
func isChallenge(hello *cryptotls.ClientHelloInfo) bool {
	return slices.Equal(hello.SupportedProtos, []string{challengeProto})
}

// answer returns the certificate that proves a TLS-ALPN-01 challenge.
func (a *acmeSource) answer(hello *cryptotls.ClientHelloInfo) (*cryptotls.Certificate, error) {
	g := a.client.Load()
	if g == nil {
		return nil, errors.New("no ACME challenge is pending")
	}
	return g.config.GetCertificate(hello)
}

// Challenge returns a handler that answers HTTP-01 challenges and refuses all other requests. The caller must serve it
// at ACME.HTTP while Run is active.
func (p *Public) Challenge() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.acme != nil {
			if g := p.acme.client.Load(); g != nil && g.issuer.HandleHTTPChallenge(w, r) {
				return
			}
		}
		http.Error(w, "this port only answers ACME challenges; use https for the registry", http.StatusNotFound)
	})
}

// retryNow makes run retry failed requests at once.
func (a *acmeSource) retryNow() {
	select {
	case a.kick <- struct{}{}:
	default: // run has not handled the last one yet
	}
}
