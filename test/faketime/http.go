package faketime

import (
	"net/http"
	"net/http/httptest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// requestTime is the fake time that passes before each request of a test. Otherwise all changes would have the same
// timestamp, and no image would be newer than another.
const requestTime = time.Millisecond

// Transport lets t use [Network]. The result is for one test.
func Transport(t *http.Transport) http.RoundTripper {
	if !Active() {
		return t
	}
	if t.DialContext == nil {
		t.DialContext = Dial
	}
	return delayed{t}
}

// A delayed transport lets requestTime pass before each request.
type delayed struct{ *http.Transport }

// RoundTrip implements [http.RoundTripper].
func (d delayed) RoundTrip(r *http.Request) (*http.Response, error) {
	wait.For(r.Context(), requestTime)
	return d.Transport.RoundTrip(r.WithContext(Context(r.Context())))
}

// Share prepares a transport that several tests use for plain HTTP. In fake time, each request gets a new transport,
// because two tests must not share a connection or a channel.
func Share(t *http.Transport) { t.RegisterProtocol("http", unshared{}) }

type unshared struct{}

// RoundTrip implements [http.RoundTripper].
func (unshared) RoundTrip(r *http.Request) (*http.Response, error) {
	if !Active() {
		return nil, http.ErrSkipAltProtocol
	}
	return Transport(&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}

// NewUnstartedServer is like [httptest.NewUnstartedServer]. Unlike [httptest.NewTestServer], the server has an address
// that a node can dial.
func NewUnstartedServer(h http.Handler) *httptest.Server {
	l, err := Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err) // as package httptest does
	}
	return &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
}

// NewServer is like [httptest.NewServer].
func NewServer(h http.Handler) *httptest.Server {
	s := NewUnstartedServer(h)
	s.Start()
	return withClient(s)
}

// NewTLSServer is like [httptest.NewTLSServer].
func NewTLSServer(h http.Handler) *httptest.Server {
	s := NewUnstartedServer(h)
	s.StartTLS()
	return withClient(s)
}

// withClient lets the client of a started server use [Network].
func withClient(s *httptest.Server) *httptest.Server {
	if t, ok := s.Client().Transport.(*http.Transport); ok && Active() {
		t.DialContext = Dial
	}
	return s
}
