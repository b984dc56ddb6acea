package remote

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

const (
	// retryFirst is the first pause before a request is repeated. Each pause doubles, up to retryMax. A registry that
	// fails again and again gets longer pauses, see [backoff.failed].
	retryFirst, retryMax = 250 * time.Millisecond, time.Second
	// ShortFailure is how long a request is repeated if somebody waits for the answer. Clients do not repeat requests
	// themselves.
	ShortFailure = 5 * time.Second
)

// Temporary reports whether the same request may succeed soon. That is so after the answers 408, 429 and most of 5xx,
// and after a connection has failed, broken or timed out. All callers repeat requests by this rule.
func Temporary(err error) bool {
	var e *Error
	if errors.As(err, &e) && e.Status != 0 {
		return temporaryStatus(e.Status)
	}
	return errors.As(err, new(transientError))
}

func temporaryStatus(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented
}

// OfOneObject reports whether err is an error of a registry that concerns only the requested tag, manifest or blob.
// Other images of the registry may still come then. It is false if the registry itself is away, limits the rate or
// refuses the login.
func OfOneObject(err error) bool {
	var e *Error
	return errors.As(err, &e) && (e.By != "" || !e.general && e.Status != http.StatusUnauthorized && !e.Unasked())
}

// A Retry decides whether one request is repeated. The zero value is ready for the first failure.
type Retry struct {
	// Waits, if not nil, is called before each pause.
	Waits func(why error, pause time.Duration)

	first time.Time     // of the first failure
	pause time.Duration // the last one, without the demands of the registry
}

// Again pauses and returns true if the request must be repeated after err. It returns false at once if err is not
// [Temporary], or if the failure would have lasted longer than most. The time counts from the first failure, even if
// another request had that failure. So nobody waits for a registry that is known to be away.
func (r *Retry) Again(ctx context.Context, err error, most time.Duration) bool {
	if !Temporary(err) || ctx.Err() != nil {
		return false
	}
	if r.first.IsZero() {
		r.first = time.Now()
	}
	r.pause = min(max(2*r.pause, retryFirst), retryMax)
	first, pause := r.first, r.pause
	var e *Error
	if errors.As(err, &e) {
		pause = max(pause, e.RetryAfter)
		if !e.since.IsZero() && e.since.Before(first) {
			first = e.since
		}
	}
	if time.Since(first)+pause > most {
		return false
	}
	if r.Waits != nil {
		r.Waits(err, pause)
	}
	return wait.For(ctx, pause)
}

// A transientError is the failure of a connection that the next connection may not have.
type transientError struct{ error }

// Unwrap returns the cause.
func (e transientError) Unwrap() error { return e.error }

// A Lasting error of a transport is not [Temporary].
type Lasting struct{ Err error }

// Error implements error.
func (e Lasting) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e Lasting) Unwrap() error { return e.Err }

// isPermanent reports whether a transport will return err again, until somebody changes a name, a certificate or a
// rule. Connections break in too many forms to list them, so all other errors count as temporary.
func isPermanent(err error) bool {
	var name *net.DNSError
	var op *net.OpError
	return errors.As(err, new(Lasting)) || errors.Is(err, errHidden) || untrusted(err) ||
		errors.As(err, &name) && name.IsNotFound ||
		errors.As(err, &op) && op.Op == "remote error" || // an alert of TLS
		strings.Contains(err.Error(), "does not look like a TLS handshake")
}

// untrusted reports whether a connection has failed because of the certificate of the host.
func untrusted(err error) bool {
	return errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.HostnameError)) ||
		errors.As(err, new(x509.CertificateInvalidError))
}

// A transientErrorBody returns its failures as transientError.
type transientErrorBody struct{ io.ReadCloser }

// Read implements [io.Reader].
func (b transientErrorBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = transientError{err}
	}
	return n, err
}
