package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"

	"skerry.dev/skerry/appliance/trace"
)

var (
	// errStalled ends a request that receives nothing.
	errStalled = errors.New("the connection stalled: no data was received")
	// errDrips ends a response that would never be complete. It is not [Temporary].
	errDrips = fmt.Errorf("the line or the registry is too slow: less than %d KiB arrived in %v", dripBytes>>10, dripTime)
)

// timedOut reports whether a connection has failed by silence.
func timedOut(err error) bool {
	late, is := errors.AsType[net.Error](err)
	return is && late.Timeout() || errors.Is(err, errStalled)
}

type trafficKey struct{}

// trafficIn returns the traffic that a request belongs to, or nil.
func trafficIn(r *http.Request) *traffic {
	t, _ := r.Context().Value(trafficKey{}).(*traffic)
	return t
}

// roundTrip sends a request, and ends it or its body after a silence. The body records its progress, and its errors are
// [Temporary].
func (t *traffic) roundTrip(over http.RoundTripper, r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(context.WithValue(r.Context(), trafficKey{}, t))
	b := &timedBody{silenceTimer: &silenceTimer{traffic: t, ledger: t.ledgerOf(ctx), cancel: cancel}, request: r}
	b.sent, b.next = time.Now(), documentSilenceMax
	if forBlob(r) && ctx.Value(documentKey{}) == nil {
		b.next = BlobMax
		if l := limitingLedger(ctx); l != nil {
			kind, _ := l.stateOf(subjectOf(r))
			b.next = kind.firstByteMax()
		}
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: b.connected})
		t.awaited.Store(b, b.sent)
	}
	if ctx.Value(pushKey{}) == nil { // see [Pusher.Do]
		b.start(b.next)
	}
	answer, err := trace.RoundTrip(over, r.WithContext(ctx), r.URL.Host)
	expired := b.stop()
	if err != nil {
		if expired {
			err = errStalled
		}
		cancel(nil)
		t.awaited.Delete(b)
		return nil, err
	}
	b.body = answer.Body
	b.blob = forBlob(r) && answer.StatusCode < http.StatusMultipleChoices
	answer.Body, answer.Request = b, r
	return answer, nil
}

// Hangs reports whether a download from the registry of a repository has waited a period for its first byte, while no
// other blob has moved.
func (c *Client) Hangs(repository string, period time.Duration) bool {
	t := c.trafficOf(repository)
	for _, value := range t.awaited.Range {
		if sent, _ := value.(time.Time); time.Since(sent) >= period {
			return !t.transferred.within(period)
		}
	}
	return false
}

// A timedBody fails if it receives nothing, or drips. Only the time in Read counts, so that a slow reader does not look
// like a slow line.
type timedBody struct {
	*silenceTimer
	request *http.Request
	body    io.ReadCloser
	blob    bool
	next    time.Duration // the limit for the next read
	drip    dripMeter
	err     error // of the last read

	sent      time.Time
	firstByte time.Time // of a blob
	isNew     bool      // the job has not got this response before
}

// Read implements [io.Reader].
func (b *timedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	began := time.Now()
	b.start(b.next)
	n, err := b.body.Read(p)
	if b.stop() {
		err = errStalled
	}
	b.next = min(b.next, silenceMax)
	if n > 0 && b.blob {
		b.recordBytes()
	}
	switch {
	case err == io.EOF:
	case err != nil:
		err = brokenBodyError{transientError{err}, b.traffic, subjectOf(b.request)}
	case b.drip.add(int64(n), min(time.Since(began), awayMax)): // the first byte may take longer
		err = errDrips
	}
	b.err = err
	return n, err
}

// recordBytes records the progress of a blob. A long download is a gain even if it has begun again, because others may
// wait for its connection. [failure.blamesObject] limits how often it begins.
func (b *timedBody) recordBytes() {
	if b.firstByte.IsZero() {
		b.traffic.awaited.Delete(b)
		b.firstByte, b.isNew = time.Now(), b.ledger.recordSuccess(b.request)
		if time.Since(b.sent) > pauseLong {
			b.ledger.recordLateBlob(b.request)
		}
	}
	b.traffic.recordBytes()

	long := time.Since(b.firstByte) > suspectAfter
	if long {
		b.traffic.recordStream(b.request)
	}
	if long || b.isNew {
		b.ledger.moved.set()
	}
}

// Close implements [io.Closer].
func (b *timedBody) Close() error {
	defer b.cancel(nil)
	b.traffic.awaited.Delete(b)
	return b.body.Close()
}

// A brokenBodyError is the failure of a connection in the middle of a response.
type brokenBodyError struct {
	error
	traffic *traffic
	subject subject
}

func brokeOff(err error) bool { return errors.As(err, new(brokenBodyError)) }

// Unwrap returns the cause.
func (e brokenBodyError) Unwrap() error { return e.error }

// A dripMeter detects a server that sends too little to ever finish.
type dripMeter struct {
	bytes int64
	took  time.Duration
}

// add counts bytes and the time that they took. It reports whether the server drips.
func (m *dripMeter) add(bytes int64, took time.Duration) bool {
	m.bytes += bytes
	m.took += took
	if m.bytes >= dripBytes {
		*m = dripMeter{}
	}
	return m.took > dripTime
}
