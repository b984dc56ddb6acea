package outbound_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/outbound"
)

// A firewall connects clients to one server. When it loses its state, older connections swallow all bytes.
type firewall struct {
	accepted chan net.Conn
	state    atomic.Int32
}

func (f *firewall) Accept() (net.Conn, error) {
	if conn, open := <-f.accepted; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (f *firewall) Close() error {
	close(f.accepted)
	return nil
}

func (*firewall) Addr() net.Addr { return &net.TCPAddr{} }

func (f *firewall) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	f.accepted <- server
	return trackedConn{client, f, f.state.Load()}, nil
}

type trackedConn struct {
	net.Conn
	firewall *firewall
	state    int32
}

func (c trackedConn) Write(p []byte) (int, error) {
	if c.state != c.firewall.state.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func get(t *testing.T, over http.RoundTripper, address string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := over.RoundTrip(r)
	if err != nil {
		return outbound.ExplainProxy(r.URL, err)
	}
	return response.Body.Close()
}

func TestADeadHTTP2ConnectionIsReplacedWithinAMinute(t *testing.T) {
	for _, guarded := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var protocols http.Protocols
			protocols.SetUnencryptedHTTP2(true)
			f := &firewall{accepted: make(chan net.Conn)}
			server := &http.Server{Handler: http.NotFoundHandler(), Protocols: &protocols}
			go func() { _ = server.Serve(f) }() // until Close
			defer func() { _ = server.Close() }()
			transport := &http.Transport{Protocols: &protocols}
			if guarded {
				outbound.Configure(transport)
			}
			transport.DialContext = f.dial
			err := get(t, transport, "http://bucket.test")
			if err != nil {
				t.Fatal(err)
			}
			f.state.Add(1)
			for range 6 {
				err = get(t, transport, "http://bucket.test")
			}
			if recovered := err == nil; recovered != guarded {
				t.Errorf("with the guard %t: %v", guarded, err)
			}
		})
	}
}
