package tls_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

func TestTransportsDetectDeadConnections(t *testing.T) {
	if h2 := must(tls.ForeignTransport(nil, false)).Clone().HTTP2; h2 == nil || h2.SendPingTimeout == 0 {
		t.Error("a transport sends no pings")
	}
}

func TestACMEUsesANewConnectionAfterAFailure(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	clients := make(chan string)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case clients <- r.RemoteAddr:
		case <-ctx.Done():
		}
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	cfg, _ := withACME(t, newMemory(), "a.example")
	cfg.ACME.Directory, cfg.ACME.CAFile = server.URL, filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(cfg.ACME.CAFile, certfile.PEM(server.Certificate()), 0o600); err != nil {
		t.Fatal(err)
	}
	p := open(t, cfg)
	running.Go(func() { _ = p.Run(ctx) })
	first := <-clients
	for range 10 {
		_ = p.Reload() // it starts the next attempt at once
		if <-clients != first {
			return
		}
	}
	t.Error("all attempts used one connection")
}
