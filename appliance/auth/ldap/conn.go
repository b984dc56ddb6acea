package ldap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	goldap "github.com/go-ldap/ldap/v3"

	"skerry.dev/skerry/tls"
)

const (
	// Patience is how long a server may take for one answer. Docker gives up after 15 seconds.
	Patience = 10 * time.Second
	// answerMax limits one answer, in bytes. The entry of a user with 5,000 groups has less than 1 MB.
	answerMax = 8 << 20

	// startTLS is the request of RFC 4511, 4.14.1. The StartTLS of go-ldap hides why a certificate is refused.
	startTLS = "\x30\x1d\x02\x01\x01\x77\x18\x80\x161.3.6.1.4.1.1466.20037"
)

// A conn is a connection to a server.
type conn struct {
	ldap            *goldap.Conn
	transport       *limitedConn
	about           string        // for people
	responseTimeout time.Duration // for one response
}

// A limitedConn is a network connection that limits the size of answers.
type limitedConn struct {
	net.Conn
	left   atomic.Int64 // bytes
	broken atomic.Pointer[error]
}

// Read implements [io.Reader]. It keeps the first error, because go-ldap does not pass it on.
func (c *limitedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.left.Add(-int64(n)) < 0 {
		n = 0
		err = fmt.Errorf("a response has more than %d MiB", answerMax>>20)
	}
	if err != nil {
		c.broken.CompareAndSwap(nil, &err)
	}
	return n, err
}

// dial connects to a server, and starts TLS.
func (c *Client) dial(ctx context.Context, t targetServer) (*conn, error) {
	scheme, address, _ := strings.Cut(t.server, "://")
	raw, err := c.cfg.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, c.cfg.silent(err)
	}
	made := &conn{
		transport: &limitedConn{Conn: raw}, about: address + ", without TLS", responseTimeout: t.responseTimeout(),
	}
	made.transport.left.Store(answerMax)
	defer context.AfterFunc(ctx, made.abort)()
	var over net.Conn = made.transport
	if scheme == "ldaps" || !c.cfg.Insecure {
		if over, made.about, err = c.secure(ctx, made.transport, scheme, address); err != nil {
			made.abort()
			return nil, err
		}
	}
	made.ldap = goldap.NewConn(over, false)
	made.ldap.Start()
	return made, nil
}

func (c *Client) secure(ctx context.Context, w *limitedConn, scheme, address string) (net.Conn, string, error) {
	if scheme == "ldap" {
		var answer *ber.Packet
		_, err := io.WriteString(w, startTLS)
		if err == nil {
			answer, err = ber.ReadPacket(w)
		}
		if err != nil {
			return nil, "", c.cfg.silent(fmt.Errorf("StartTLS with %s: %w; for a port with TLS, use ldaps://", address,
				w.cause(err)))
		}
		if err := goldap.GetLDAPError(answer); err != nil {
			return nil, "", awayf("%s does not offer StartTLS (%s); give the server a certificate, or use ldaps://", address,
				describeResponse(err))
		}
	}
	host, _, _ := net.SplitHostPort(address) // the dial has accepted the address
	secured, about, err := c.tls.Handshake(ctx, w, host)
	switch {
	case errors.Is(err, tls.ErrCertificate):
		return nil, "", unreachableError{err}
	case err != nil:
		err = w.cause(err)
		if ctx.Err() != nil { // the handshake has closed the connection itself
			err = os.ErrDeadlineExceeded
		}
		return nil, "", c.cfg.silent(fmt.Errorf("TLS with %s: %w; for a port without TLS, use ldap://", address, err))
	}
	return secured, address + ", " + about, nil
}

// cause returns the error that has ended the connection, or else err.
func (c *limitedConn) cause(err error) error {
	if first := c.broken.Load(); first != nil {
		return *first
	}
	return err
}

// do runs one request with its limits.
func (c *conn) do(request func() error) error {
	c.transport.left.Store(answerMax)
	defer time.AfterFunc(c.responseTimeout, c.abort).Stop()
	return request()
}

// abort ends the connection after a timeout, so that a running request fails.
func (c *conn) abort() {
	timeout := fmt.Errorf("%s: %w", c.transport.RemoteAddr(), os.ErrDeadlineExceeded)
	c.transport.broken.CompareAndSwap(nil, &timeout)
	_ = c.transport.Close() // it may be closed already
}

func (c *conn) close() {
	_ = c.transport.Close() // first, because TLS would wait to send its goodbye to a silent server
	_ = c.ldap.Close()
}
