package tls

import (
	"context"
	"crypto/sha256"
	cryptotls "crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	fetchFor = 30 * time.Second
	caMax    = 64 << 10 // bytes
)

// Fingerprint returns the fingerprint of an authority for people to compare. It is "sha256:" and the hash, in hex, of
// the first certificate in caPEM.
func Fingerprint(caPEM []byte) (string, error) {
	cert, err := parseCert(caPEM)
	if err != nil {
		return "", err
	}
	return fingerprint(cert), nil
}

func fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// FetchCA downloads the authority of the registry at base, which must be an https URL. It checks that this authority
// signed the certificate of the registry for the name in base. That proves nothing about the registry itself. Before
// it trusts the result, the caller must compare its [Fingerprint] with a value from another source.
//
// During a rotation, a second authority follows. The fingerprint covers it, because the download is authenticated by
// the first one.
func FetchCA(ctx context.Context, base string) (caPEM []byte, err error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%q: the URL must start with https://", base)
	}
	ctx, cancel := context.WithTimeout(ctx, fetchFor)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(base, "/")+"/ca.crt", nil)
	if err != nil {
		return nil, err
	}
	transport, err := HTTPTransport(nil)
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()
	transport.TLSClientConfig.InsecureSkipVerify = true // the chain is checked below, against the downloaded authority
	client := &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: this registry has no CA of its own", req.URL, resp.Status)
	}
	caPEM, err = io.ReadAll(io.LimitReader(resp.Body, caMax))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", req.URL, err)
	}
	ca, err := parseCert(caPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", req.URL, err)
	}
	switch err := endsIn(resp.TLS, ca, u.Hostname()); {
	case errors.As(err, new(x509.HostnameError)):
		return nil, fmt.Errorf("%s: the certificate lacks the name %s; add it to the setting name of the registry: %w",
			base, u.Hostname(), err)
	case errors.As(err, new(x509.CertificateInvalidError)):
		return nil, fmt.Errorf("%s: the certificate is not valid: %w", base, err)
	case err != nil:
		return nil, fmt.Errorf("%s: the certificate is not signed by the registry's own CA: %w", base, err)
	}
	return certsIn(caPEM), nil
}

// endsIn verifies the chain of a server against one authority.
func endsIn(state *cryptotls.ConnectionState, ca *x509.Certificate, name string) error {
	if state == nil || len(state.PeerCertificates) == 0 {
		return errors.New("the server sent no certificate")
	}
	opts := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), DNSName: name}
	opts.Roots.AddCert(ca)
	for _, c := range state.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(opts)
	return err
}
