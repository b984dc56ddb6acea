package skerry

import (
	"context"
	cryptotls "crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"time"
)

// pollEvery is the pause between two readiness probes.
const pollEvery = 5 * time.Millisecond

// Client returns a new client that trusts the server's CA and keeps its own
// connections. It sends no credentials by itself.
func (s *Server) Client() *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = 64
	if s.Options.Dial != nil {
		transport.DialContext = s.Options.Dial
	}
	if !s.Options.Plain {
		transport.TLSClientConfig = s.TLS()
	}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// Connect directs the requests of s to a registry that the test has started in another way. The caller must set CA and
// Password first.
func (s *Server) Connect(url string) {
	s.URL = url
	s.client = s.Client()
}

// TLS returns a client's configuration that trusts the server's CA and nothing
// else. The client has the true time, whatever the server's clock shows. The test fails when the server has no CA.
func (s *Server) TLS() *cryptotls.Config {
	s.t.Helper()
	pem, err := os.ReadFile(s.CA)
	if err != nil {
		s.t.Fatalf("read CA certificate: %v", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		s.t.Fatalf("no certificate in %s", s.CA)
	}
	return &cryptotls.Config{RootCAs: roots, MinVersion: cryptotls.VersionTLS12}
}

// Do sends one request as the server's account, and returns the status, the header and the body. It fails the test if
// there is no answer.
func (s *Server) Do(method, path string, header http.Header, body io.Reader) (int, http.Header, []byte) {
	s.t.Helper()
	status, head, b, err := s.TryDo(method, path, header, body)
	if err != nil {
		s.t.Fatal(err)
	}
	return status, head, b
}

// TryDo is like Do, but returns an error instead of failing the test.
func (s *Server) TryDo(method, path string, header http.Header, body io.Reader) (int, http.Header, []byte, error) {
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.URL+path, body)
	if err != nil {
		return 0, nil, nil, err
	}
	maps.Copy(req.Header, header)
	req.SetBasicAuth(s.User, s.Password)
	resp, err := s.client.Do(req)
	if err != nil {
		return 0, nil, nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, nil, fmt.Errorf("%s %s: read body: %w", method, path, err)
	}
	return resp.StatusCode, resp.Header, b, nil
}

// ready polls /readyz until the server is ready, the process ends, or Options.Ready has passed.
func (s *Server) ready() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.Options.Ready)
	defer cancel()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		err := probe(ctx, s.client, s.URL+"/readyz")
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-s.proc.done:
			return fmt.Errorf("ended before it was ready: %w\n%s", s.proc.err, s.Log())
		case <-ctx.Done():
			return fmt.Errorf("not ready after %s: %w\n%s", s.Options.Ready, err, s.Log())
		}
	}
}

func probe(ctx context.Context, client *http.Client, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return nil
}
