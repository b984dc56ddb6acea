package tls

import (
	"context"
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"skerry.dev/skerry/tls/certfile"
)

// ErrCertificate is returned by [Client.Handshake] if it refuses the certificate of a server.
var ErrCertificate = errors.New("certificate")

// A Client starts TLS on connections of protocols other than HTTP. It is safe for concurrent use.
type Client struct {
	roots  *x509.CertPool // nil means the authorities of the system
	remedy string
}

// NewClient returns a Client that trusts only the authorities in caPEM, or those of the system if caPEM is empty.
// setting names the place of caPEM for messages.
func NewClient(caPEM []byte, setting string) (*Client, error) {
	if len(caPEM) == 0 {
		return &Client{remedy: "set " + setting}, nil
	}
	c := &Client{x509.NewCertPool(), "set " + setting + " to the certificate of that CA"}
	return c, trust(c.roots, caPEM)
}

// Handshake starts TLS on conn with the server host. It returns the new connection, and a description for people. If it
// refuses the certificate, the error wraps [ErrCertificate] and names the remedy.
func (c *Client) Handshake(ctx context.Context, conn net.Conn, host string) (_ net.Conn, about string, err error) {
	secured := cryptotls.Client(conn, &cryptotls.Config{
		MinVersion: cryptotls.VersionTLS12, RootCAs: c.roots, ServerName: host,
	})
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, "", c.explain(err, host)
	}
	state := secured.ConnectionState()
	return secured, fmt.Sprintf("%s, certificate valid until %s", cryptotls.VersionName(state.Version),
		state.PeerCertificates[0].NotAfter.Format(time.DateOnly)), nil
}

// explain adds the remedy to the error of a handshake.
func (c *Client) explain(err error, host string) error {
	var refused *cryptotls.CertificateVerificationError
	if !errors.As(err, &refused) || len(refused.UnverifiedCertificates) == 0 {
		if !strings.Contains(err.Error(), "parse certificate") { // crypto/tls has no type for this error
			return err
		}
		return fmt.Errorf("%w of %s cannot be read: %w; give the server another certificate", ErrCertificate, host, err)
	}
	leaf := refused.UnverifiedCertificates[0]
	switch invalid := new(x509.CertificateInvalidError); {
	case certfile.UnknownAuthority(err), errors.As(err, new(x509.SystemRootsError)):
		return fmt.Errorf("%w of %s is signed by %s, which is not trusted; %s", ErrCertificate, host,
			leaf.Issuer.CommonName, c.remedy)
	case errors.As(err, new(x509.HostnameError)):
		return fmt.Errorf("%w of %s has other names: %w; use a name of the certificate in the URL", ErrCertificate, host,
			refused.Err)
	case errors.As(err, invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("%w of %s is not valid now: %w; renew it, or correct the clock", ErrCertificate, host, refused.Err)
	}
	return fmt.Errorf("%w of %s is refused: %w; give the server another certificate", ErrCertificate, host, refused.Err)
}
