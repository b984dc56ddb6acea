package tls

import (
	"bytes"
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"skerry.dev/skerry/appliance/outbound"
	"skerry.dev/skerry/tls/certfile"
)

// HTTPTransport returns a new transport that trusts only the authorities in caPEM. If caPEM is empty, it trusts those
// of the system. The caller may change the transport.
func HTTPTransport(caPEM []byte) (*http.Transport, error) {
	t, ok := http.DefaultTransport.(*http.Transport)
	if !ok {
		return nil, errors.New("http.DefaultTransport is not an *http.Transport")
	}
	t = t.Clone()
	outbound.Configure(t)
	t.TLSClientConfig = &cryptotls.Config{MinVersion: cryptotls.VersionTLS12}
	t.ForceAttemptHTTP2 = true
	t.MaxIdleConnsPerHost = 32 // over HTTP/1.1, each of several transfers at once has its own connection
	if len(caPEM) > 0 {
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		return t, trust(t.TLSClientConfig.RootCAs, caPEM)
	}
	return t, nil
}

// ForeignTransport returns a new transport for another registry. It trusts the authorities of the system and those in
// caPEM, which may be empty. If insecure is set, it accepts any certificate. The caller may change the transport.
func ForeignTransport(caPEM []byte, insecure bool) (*http.Transport, error) {
	t, err := HTTPTransport(nil)
	if err != nil {
		return nil, err
	}
	t.TLSClientConfig.InsecureSkipVerify = insecure //nolint:gosec // the operator chose this for the registry
	if len(caPEM) == 0 {
		return t, nil
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read the system's authorities: %w", err)
	}
	t.TLSClientConfig.RootCAs = pool
	return t, trust(pool, caPEM)
}

// trust adds authorities to pool. They may have any form that package certfile reads.
func trust(pool *x509.CertPool, authorities []byte) error {
	certs, err := certfile.File{Name: "the CA file", Content: authorities}.Authorities()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return err
}

// FileTransport returns a transport that trusts only the authorities in the file at path. It reads the file for each
// request, so it suits servers that are asked rarely. While the file is unusable, its last good content counts.
func FileTransport(path string) (http.RoundTripper, error) {
	t := &fileTransport{path: path}
	_, err := t.current()
	return t, err
}

type fileTransport struct {
	path string

	mu    sync.Mutex // guards the fields below; held while the file is read
	caPEM []byte
	over  *http.Transport
}

// current returns the transport for the last good content of the file, and the error of the present content.
func (t *fileTransport) current() (*http.Transport, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	caPEM, err := certfile.ReadAuthorities(t.path)
	if err != nil || bytes.Equal(caPEM, t.caPEM) {
		return t.over, err
	}
	next, err := HTTPTransport(caPEM)
	if err != nil {
		return t.over, err
	}
	if t.over != nil {
		t.over.CloseIdleConnections()
	}
	t.caPEM, t.over = caPEM, next
	return next, nil
}

// RoundTrip implements http.RoundTripper.
func (t *fileTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	over, fileErr := t.current()
	resp, err := over.RoundTrip(r)
	if err != nil && fileErr != nil {
		err = fmt.Errorf("%w; the changed CA file is not in use: %w", err, fileErr)
	}
	return resp, err
}
