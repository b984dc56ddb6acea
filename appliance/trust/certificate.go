package trust

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// pkiDocument is the field pki of a requirement, which names a certificate authority of one's own.
type pkiDocument struct {
	RootsPath         string `json:"caRootsPath"`
	RootsData         []byte `json:"caRootsData"`
	IntermediatesPath string `json:"caIntermediatesPath"`
	IntermediatesData []byte `json:"caIntermediatesData"`
	Email             string `json:"subjectEmail"`
	Hostname          string `json:"subjectHostname"`
}

// fulcioDocument is the field fulcio of a requirement. Fulcio is the authority of Sigstore. It issues certificates that
// are valid for minutes to users who have logged in with an OIDC issuer.
type fulcioDocument struct {
	Path   string `json:"caPath"`
	Data   []byte `json:"caData"`
	Issuer string `json:"oidcIssuer"`
	Email  string `json:"subjectEmail"`

	// Podman does not know these fields.
	URI       string `json:"subjectURI"`
	URIRegexp string `json:"subjectURIRegexp"`
}

// An authority determines which certificates are accepted, and for whom.
type authority struct {
	roots, between  []*x509.Certificate
	stampers        []*x509.Certificate // of timestamp authorities; only for Fulcio
	email, hostname string
	uri             *uriRule // only for Fulcio, instead of email
	issuer          string   // the OIDC issuer with which the owner logged in; empty if the authority is not Fulcio
}

// parse returns the authority that the document describes.
func (d pkiDocument) parse(file File) (*authority, error) {
	a := &authority{email: d.Email, hostname: d.Hostname}
	if a.email == "" && a.hostname == "" {
		return nil, errors.New("subjectEmail: missing; give subjectEmail or subjectHostname")
	}
	var err error
	if a.roots, err = certificates(file, "caRoots", d.RootsPath, d.RootsData); err != nil {
		return nil, err
	}
	if len(a.roots) == 0 {
		return nil, errors.New("caRootsData: missing; give caRootsData or caRootsPath")
	}
	a.between, err = certificates(file, "caIntermediates", d.IntermediatesPath, d.IntermediatesData)
	return a, err
}

// parse returns the authority that the document describes.
func (d fulcioDocument) parse(file File) (a *authority, err error) {
	if d.Issuer == "" {
		return nil, errors.New("oidcIssuer: missing; give the URL of the issuer at which the signer logs in")
	}
	a = &authority{email: d.Email, issuer: d.Issuer}
	if a.uri, err = d.uriRule(); err != nil {
		return nil, err
	}
	if a.roots, err = certificates(file, "ca", d.Path, d.Data); err == nil && len(a.roots) == 0 {
		err = errors.New("caData: missing; give caData or caPath")
	}
	if text, missing := file(timestampFile); err == nil && missing == nil {
		if a.stampers, err = parseCertificates(text); err != nil {
			err = fmt.Errorf("%s: %w", timestampFile, err)
		}
	}
	return a, err
}

// certificates parses the certificates in a file of the policy and in its data. what is the beginning of the fields'
// names.
func certificates(file File, what, path string, data []byte) (all []*x509.Certificate, err error) {
	given, err := texts(file, what, []string{path}, [][]byte{data})
	if err != nil {
		return nil, err
	}
	if all, err = parseCertificates(bytes.Join(given, []byte("\n"))); err != nil {
		return nil, fmt.Errorf("%sData: %w", what, err)
	}
	return all, nil
}

// parseCertificates parses certificates in PEM.
func parseCertificates(text []byte) (all []*x509.Certificate, err error) {
	for rest := text; len(bytes.TrimSpace(rest)) > 0; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return nil, errors.New("not a certificate; give certificates in PEM, encoded in base64 if they are data")
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// subject returns the name in the certificate that the policy requires, or an error if the certificate lacks it.
func (a *authority) subject(leaf *x509.Certificate) (string, error) {
	if a.uri != nil {
		return a.uri.find(leaf)
	}
	if a.email != "" && !slices.Contains(leaf.EmailAddresses, a.email) {
		why := reasonf("Required email %q not found (got %q)", a.email, leaf.EmailAddresses)
		if a.issuer != "" && len(leaf.URIs) > 0 {
			why += reasonf("; the signer is %q, which needs subjectURI", leaf.URIs[0])
		}
		return "", why
	}
	if a.hostname != "" {
		if err := leaf.VerifyHostname(a.hostname); err != nil {
			return "", reasonf("Unexpected subject hostname: %v", err)
		}
	}
	return cmp.Or(a.email, a.hostname), nil
}

// verifyCertificate returns an error unless the authority has issued the certificate, and the certificate is valid at
// the given time.
func (a *authority) verifyCertificate(leaf *x509.Certificate, chain [][]byte, at time.Time) error {
	roots := poolOf(a.roots)
	between := poolOf(a.between)
	for _, der := range chain {
		if c, err := x509.ParseCertificate(der); err == nil { // if it is needed, the verification below fails
			between.AddCert(c)
		}
	}
	if a.issuer != "" {
		if got := issuerOf(leaf); got != a.issuer {
			return reasonf("Unexpected Fulcio OIDC issuer %q", got)
		}
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning},
	})
	if err != nil {
		return fmt.Errorf("verifying leaf certificate failed: %w", err)
	}
	return nil
}

func poolOf(all []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
}

// issuerOf returns the OIDC issuer in a certificate of Fulcio. It is in the extension 1.3.6.1.4.1.57264.1.1, or in .8
// as an ASN.1 string.
func issuerOf(leaf *x509.Certificate) string {
	for _, e := range leaf.Extensions {
		if e.Id.Equal(asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 57264, 1, 1}) {
			return string(e.Value)
		}
	}
	for _, e := range leaf.Extensions {
		var issuer string
		if e.Id.Equal(asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 57264, 1, 8}) {
			if _, err := asn1.Unmarshal(e.Value, &issuer); err == nil {
				return issuer
			}
		}
	}
	return ""
}

// A Certificate is a certificate that the policy trusts.
type Certificate struct {
	Scope    string // the scope of the policy that names it
	Subject  string
	NotAfter time.Time
}

// Certificates returns the trusted certificates of all scopes. After one has expired, no image that relies on it is
// admitted.
func (p *Policy) Certificates() (all []Certificate) {
	for scope, a := range p.authorities {
		for _, c := range slices.Concat(a.roots, a.between) {
			all = append(all, Certificate{scope, c.Subject.String(), c.NotAfter})
		}
	}
	return all
}

// authorities yields each authority of the policy, with its scope.
func (p *Policy) authorities(yield func(scope string, a *authority) bool) {
	scopes := []scopeRules{p.otherwise}
	for _, name := range slices.Sorted(maps.Keys(p.scopes)) {
		scopes = append(scopes, p.scopes[name])
	}
	for _, r := range scopes {
		for _, one := range r.all {
			if s, is := one.(sigstoreRequirement); is && s.authority != nil && !yield(r.scope, s.authority) {
				return
			}
		}
	}
}
