package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// Within returns a client that calls h in the same process. Its requests have the credentials and the address of r. So
// permissions, limits and audit records are the same as if the sender of r had used the API. The client also works
// after the handler of r has returned.
func Within(h http.Handler, r *http.Request) *Client {
	return &Client{HTTP: &http.Client{Transport: inProcessTransport{h, r}}, Base: Socket}
}

type inProcessTransport struct {
	to   http.Handler
	from *http.Request
}

// inProcessKey marks the context of a request that [Within] has made.
type inProcessKey struct{}

// IsWithin reports whether a request came from the web console, through [Within].
func IsWithin(r *http.Request) bool { return r.Context().Value(inProcessKey{}) != nil }

// RoundTrip implements [http.RoundTripper].
func (t inProcessTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	in := t.from.Clone(context.WithValue(r.Context(), inProcessKey{}, true))
	in.Method, in.URL, in.RequestURI = r.Method, r.URL, r.URL.RequestURI()
	in.Body = r.Body
	in.ContentLength = r.ContentLength
	in.Form = nil
	in.PostForm = nil
	if in.Body == nil {
		in.Body = http.NoBody
	}
	body, w := io.Pipe()
	a := &inProcessResponse{head: http.Header{}, body: w, begun: make(chan struct{})}
	go func() { // ends with the handler, which ends at the latest when the caller closes the body or cancels the context
		err := errors.New("the request was interrupted")
		defer func() {
			if p := recover(); p != nil { // net/http does not recover here, because there is no connection
				err = fmt.Errorf("%w: %v", err, p)
			}
			a.WriteHeader(http.StatusOK)
			_ = w.CloseWithError(err) // returns nil
		}()
		t.to.ServeHTTP(a, in)
		err = nil
	}()
	<-a.begun
	return &http.Response{
		Status: http.StatusText(a.status), StatusCode: a.status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: a.sent, Body: body, ContentLength: -1, Request: r,
	}, nil
}

// An inProcessResponse is a response that the caller reads while the handler writes it.
type inProcessResponse struct {
	head http.Header
	body *io.PipeWriter

	begun  chan struct{} // closed when status and sent are set
	status int
	sent   http.Header
}

// Header implements [http.ResponseWriter].
func (r *inProcessResponse) Header() http.Header { return r.head }

// WriteHeader implements [http.ResponseWriter].
func (r *inProcessResponse) WriteHeader(status int) {
	if r.status == 0 {
		r.status, r.sent = status, r.head.Clone()
		close(r.begun)
	}
}

// Write implements [io.Writer]. It returns when the caller has read p.
func (r *inProcessResponse) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.body.Write(p)
}

// Flush implements [http.Flusher]. It does nothing, because there is no buffer.
func (*inProcessResponse) Flush() {}
