package auth

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/meta"
)

// certificate returns the principal of a verified client certificate, or nil if there is no usable certificate. As in
// Kubernetes, the common name is the user and the organizations are the groups. If an account has that name, the client
// acts as that account, unless the account is stopped.
func (p *policy) certificate(chains [][]*x509.Certificate) *Principal {
	if len(chains) == 0 || len(chains[0]) == 0 {
		return nil
	}
	subject := chains[0][0].Subject
	if checkPrintable(subject.CommonName) != nil || isRecordOfAnother(subject.CommonName) {
		return nil
	}
	if account, ok := p.accounts.get(subject.CommonName); ok {
		return p.account(account, subject.Organization, MethodCertificate)
	}
	return p.principal(meta.SubjectUser, subject.CommonName, subject.Organization, MethodCertificate)
}

// isRecordOfAnother reports whether the audit log would show name as the anonymous user or as a robot. A certificate
// must not have such a name. The CA may issue other system names, such as system:node:NAME.
func isRecordOfAnother(name string) bool {
	return strings.EqualFold(name, anonymousActor) || strings.HasPrefix(name, robots)
}

// verifiedChains returns the certificate chains of the client that the listener has verified. For a forwarded request,
// it returns the certificate that the other node has verified.
func verifiedChains(r *http.Request) [][]*x509.Certificate {
	if r.TLS != nil {
		return r.TLS.VerifiedChains
	}
	if vouched, ok := r.Context().Value(forwardedCertificateKey{}).(*x509.Certificate); ok {
		return [][]*x509.Certificate{{vouched}}
	}
	return nil
}

// Certificate returns the verified certificate of the client of r in DER, or nil. A node that forwards r sends the
// certificate along, and the receiving node passes it to [ForwardedRequest].
func Certificate(r *http.Request) []byte {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || len(r.TLS.VerifiedChains[0]) == 0 {
		return nil
	}
	return r.TLS.VerifiedChains[0][0].Raw
}

type forwardedCertificateKey struct{}

// ForwardedRequest returns r with a client certificate, in DER, that counts as verified. The caller must pass only a
// certificate from another node of the cluster, never one from a client, because ForwardedRequest does not verify it.
// If certificate is empty, it returns r unchanged.
func ForwardedRequest(r *http.Request, certificate []byte) (*http.Request, error) {
	if len(certificate) == 0 {
		return r, nil
	}
	c, err := x509.ParseCertificate(certificate)
	if err != nil {
		return nil, fmt.Errorf("read the client's certificate: %w", err)
	}
	return r.WithContext(context.WithValue(r.Context(), forwardedCertificateKey{}, c)), nil
}
