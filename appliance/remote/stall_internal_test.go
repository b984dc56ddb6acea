package remote

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A forgetful network is a listener behind a firewall that can lose the state of all open connections.
type forgetful struct {
	conns chan net.Conn
	epoch atomic.Int64 // connections of earlier epochs deliver nothing
}

func (f *forgetful) Accept() (net.Conn, error) {
	if c, open := <-f.conns; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (f *forgetful) Close() error   { close(f.conns); return nil }
func (f *forgetful) Addr() net.Addr { return &net.TCPAddr{} }

//nolint:revive // the parameters are in the order of (*net.Dialer).DialContext as a function
func (f *forgetful) dial(*net.Dialer, context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	f.conns <- forgettable{there, f, f.epoch.Load()}
	return here, nil
}

type forgettable struct {
	net.Conn
	network *forgetful
	epoch   int64
}

func (c forgettable) Write(p []byte) (int, error) {
	if c.epoch < c.network.epoch.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestAStalledDownloadContinuesOnANewConnection(t *testing.T) {
	for name, diesAfter := range map[string]time.Duration{
		"idle": 0, "before the first byte": 500 * time.Millisecond, "in the body": 1500 * time.Millisecond,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { stall(t, diesAfter) })
		})
	}
}

func stall(t *testing.T, diesAfter time.Duration) {
	f := &forgetful{conns: make(chan net.Conn)}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for _, part := range []string{"a ", "layer"} {
			_ = http.NewResponseController(w).Flush()
			<-time.After(time.Second)
			_, _ = io.WriteString(w, part)
		}
	})}
	go func() { _ = server.Serve(f) }()
	defer server.Close()
	var log strings.Builder
	network := NewNetwork()
	network.dial = f.dial
	network.Log = slog.New(slog.NewTextHandler(&log, nil))
	over := network.Over(&http.Transport{}, "")
	fetch := func() bool {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://registry.test/v2/app/blobs/sha256:0", nil)
		answer, err := newTraffic().roundTrip(over, r)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		got, err := io.ReadAll(answer.Body)
		return err == nil && string(got) == "a layer"
	}
	go fetch() // for a second idle connection
	synctest.Wait()
	fetch()
	synctest.Wait()

	time.AfterFunc(diesAfter, func() { f.epoch.Add(1) })
	synctest.Wait()
	began := time.Now()
	arrived := fetch()
	if diesAfter > time.Second { // the caller repeats a body that has begun, and logs that
		arrived = fetch()
	} else if !strings.Contains(log.String(), "download stalled") {
		t.Errorf("the log has %q", &log)
	}
	if !arrived || time.Since(began) > time.Minute {
		t.Errorf("arrived: %t, after %v", arrived, time.Since(began))
	}
}

// A firewall that has lost its state resets each idle connection at its next use.
func TestDeadIdleConnectionsCostOnlyOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type connKey struct{}
		f := &forgetful{conns: make(chan net.Conn)}
		server := &http.Server{
			ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
			Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				<-time.After(150 * time.Millisecond)
				if c, _ := r.Context().Value(connKey{}).(forgettable); c.epoch < f.epoch.Load() {
					panic(http.ErrAbortHandler)
				}
			}),
		}
		go func() { _ = server.Serve(f) }()
		defer server.Close()

		network := NewNetwork()
		network.dial = f.dial
		over := network.Over(&http.Transport{MaxIdleConnsPerHost: 32}, "")
		fetch := func() bool {
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://registry.test/v2/app/blobs/sha256:0", nil)
			answer, err := over.RoundTrip(r)
			return err == nil && answer.Body.Close() == nil
		}

		var crowd sync.WaitGroup
		for range 32 {
			crowd.Go(func() { fetch() })
		}
		crowd.Wait()

		f.epoch.Add(1)
		fetch()
		if !fetch() {
			t.Error("the second attempt has failed")
		}
		<-time.After(time.Second) // for the handlers of canceled requests
	})
}
