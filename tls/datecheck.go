package tls

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/times"
)

// A RegistryClock is the part of the registry's clock that a [DateCheck] needs.
type RegistryClock interface {
	// Latest returns a time that does not go back with the clock of the machine.
	Latest() time.Time
	// Behind reports whether the true time may be any time after Latest.
	Behind() bool
}

// A Transport sends requests, and keeps connections.
type Transport interface {
	http.RoundTripper
	CloseIdleConnections()
}

// A DateCheck chooses the time at which the certificates of servers must be valid. That is the registry's latest time.
// While the clock is behind, it is the start of a chain that begins later.
//
// So only start dates are ignored, and crypto/tls still does the entire verification (ADR 153).
type DateCheck struct {
	clock RegistryClock
	start atomic.Int64 // of the last rejected chain, in Unix seconds
}

// CheckDates makes t, which must be a new transport of this package, verify dates by clock. Requests must pass through
// [DateCheck.Wrap]. If clock is nil, the time of the machine counts.
func CheckDates(t *http.Transport, clock RegistryClock) *DateCheck {
	d := &DateCheck{clock: clock}
	if clock != nil {
		t.TLSClientConfig.Time = d.now
	}
	return d
}

// Wrap returns a Transport that sends by next. next must use the TLS configuration that CheckDates has changed.
func (d *DateCheck) Wrap(next Transport) Transport {
	if d.clock == nil {
		return next
	}
	return dateTransport{next, d}
}

func (d *DateCheck) now() time.Time {
	if d.clock.Behind() {
		return times.Later(d.clock.Latest(), time.Unix(d.start.Load(), 0))
	}
	return d.clock.Latest()
}

type dateTransport struct {
	Transport
	dates *DateCheck
}

// RoundTrip implements http.RoundTripper. It can repeat any request, because a failed handshake has sent nothing.
func (t dateTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.Transport.RoundTrip(r)
	rejected, is := errors.AsType[*cryptotls.CertificateVerificationError](err)
	if !is || !t.dates.clock.Behind() {
		return resp, err
	}
	t.dates.start.Store(chainStart(rejected.UnverifiedCertificates).Unix())
	if r.Body != nil && r.Body != http.NoBody {
		if r.GetBody == nil {
			return nil, err // the next request has the new time
		}
		r = r.Clone(r.Context())
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return t.Transport.RoundTrip(r)
}

// chainStart returns the latest start date in a chain. It ignores certificates that begin after the end of the leaf.
func chainStart(chain []*x509.Certificate) (start time.Time) {
	for _, c := range chain {
		if c.NotBefore.Before(chain[0].NotAfter) {
			start = times.Later(start, c.NotBefore)
		}
	}
	return start
}
