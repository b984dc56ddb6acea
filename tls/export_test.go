package tls

import (
	"context"
	cryptotls "crypto/tls"

	"github.com/caddyserver/certmagic"
)

// Look is one round of Run.
func (p *Public) Look(ctx context.Context) { p.refreshParts(ctx) }

// CertmagicStorage is a Storage as certmagic sees it.
func CertmagicStorage(s Storage) certmagic.Storage { return acmeStorage{s} }

// Show is what a client is shown that asks for a name by these protocols.
func (p *Public) Show(name string, protocols ...string) (*cryptotls.Certificate, error) {
	return p.certificate(&cryptotls.ClientHelloInfo{ServerName: name, SupportedProtos: protocols})
}

// ReadGreeting is what a dial ends with.
var ReadGreeting = readGreeting

// WhoMax is how long a probe of an address may take.
const WhoMax = whoMax
