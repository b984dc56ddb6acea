package remote

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// A link that changes its address, or a firewall that loses its state, kills all connections without a reset. This
// file detects that, and replaces them.

// suspectAfter is how long a failed request must have waited, so that the other connections are replaced, too.
const suspectAfter = 2 * time.Second

var errAllClosed = errors.New("each connection was closed without a response")

// A pool has the connections of a [Transport].
type pool struct{ soon, late *http.Transport } // late is for blobs

func (p *pool) closeIdle() {
	p.soon.CloseIdleConnections()
	p.late.CloseIdleConnections()
}

// retire replaces p, unless that has happened. Running requests continue. Closing the idle connections is not enough,
// because HTTP/2 also sends new requests over a busy one.
func (t *Transport) retire(p *pool) {
	t.pool.CompareAndSwap(p, t.newPool())
	p.closeIdle()
}

// send sends a request over a connection of p. It retires p if the request or its body fails after a silence, or if
// many connections of p were dead.
func (t *Transport) send(p *pool, r *http.Request) (*http.Response, error) {
	ctx, over := r.Context(), p.soon
	if forBlob(r) || ctx.Value(pushKey{}) != nil {
		over = p.late
	}
	failed := func(waitingSince time.Time) {
		if time.Since(waitingSince) >= suspectAfter || errors.Is(context.Cause(ctx), errAllClosed) {
			t.retire(p)
		}
	}
	began := time.Now()
	answer, err := over.RoundTrip(r)
	if err != nil {
		failed(began)
		return nil, err
	}
	answer.Body = watchedBody{answer.Body, failed}
	return answer, nil
}

// A watchedBody reports reads that fail.
type watchedBody struct {
	io.ReadCloser
	failed func(waitingSince time.Time)
}

// Read implements [io.Reader].
func (b watchedBody) Read(p []byte) (int, error) {
	began := time.Now()
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		b.failed(began)
	}
	return n, err
}

// download sends a request for a blob, and returns when the first byte has arrived. A dead connection looks like a
// registry that fetches the blob first, see [BlobMax]. So the first request stays open, while a second one is sent over
// a new connection after each silenceMax.
func (t *Transport) download(r *http.Request) (*http.Response, error) {
	first, second := t.attempt(r), &blobAttempt{}
	defer func() {
		first.abandon()
		second.abandon()
	}()
	began, late := time.Now(), time.After(BlobMax)
	for {
		select {
		case <-first.done:
			return first.take()
		case <-second.done:
			if second.err == nil && second.answer.StatusCode < http.StatusBadRequest {
				return second.take()
			}
			second.abandon() // a busy registry may still respond to the first request
		case <-late:
			return nil, errStalled
		case <-time.After(silenceMax):
			if trafficIn(r).mayBeQueued(began) {
				continue
			}
			t.network.Log.WarnContext(r.Context(), "download stalled, retrying on a new connection",
				"host", r.URL.Host, "path", firstRequest(r).URL.Path)
			second.abandon()
			t.retire(t.pool.Load())
			second = t.attempt(r)
		}
	}
}

// A blobAttempt is one request for a blob.
type blobAttempt struct {
	cancel context.CancelCauseFunc
	done   chan struct{} // closed when answer or err is set; nil after take and abandon
	answer *http.Response
	err    error
}

// attempt sends r, and waits for the first byte of the response in the background.
func (t *Transport) attempt(r *http.Request) *blobAttempt {
	ctx, cancel := context.WithCancelCause(r.Context())
	ctx = limitConnections(ctx, cancel)
	a := &blobAttempt{cancel: cancel, done: make(chan struct{})}
	go func() { // take and abandon wait for it
		defer close(a.done)
		a.answer, a.err = t.send(t.pool.Load(), r.WithContext(ctx)) //nolint:bodyclose // see take and abandon
		if a.err != nil {
			cancel(nil)
			return
		}
		a.answer.Body = awaitBody(a.answer.Body, cancel)
	}()
	return a
}

// limitConnections ends a request that has used too many connections. net/http repeats a GET if a connection from its
// pool closes without a response. On a long line, its own late dials refill the pool, so it would never stop.
func limitConnections(ctx context.Context, cancel context.CancelCauseFunc) context.Context {
	var used atomic.Int64
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) {
		if used.Add(1) > RequestsMax {
			cancel(errAllClosed)
		}
	}})
}

// take passes the response to the caller.
func (a *blobAttempt) take() (*http.Response, error) {
	<-a.done
	a.done = nil
	return a.answer, a.err
}

// abandon ends the request, unless its response was taken.
func (a *blobAttempt) abandon() {
	if a.done == nil {
		return
	}
	a.cancel(nil)
	if answer, err := a.take(); err == nil {
		_ = answer.Body.Close() // nobody reads it
	}
}

// A cancelingBody is a body whose Close ends the context of its request.
type cancelingBody struct {
	from   io.Reader
	err    error // of the first byte
	body   io.Closer
	cancel context.CancelCauseFunc
}

// awaitBody returns when the first byte of body has arrived, or when body has ended.
func awaitBody(body io.ReadCloser, cancel context.CancelCauseFunc) *cancelingBody {
	from := bufio.NewReaderSize(body, 1) // larger reads bypass the buffer
	_, err := from.Peek(1)
	return &cancelingBody{from: from, err: err, body: body, cancel: cancel}
}

// Read implements [io.Reader].
func (b *cancelingBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	return b.from.Read(p)
}

// Close implements [io.Closer].
func (b *cancelingBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
