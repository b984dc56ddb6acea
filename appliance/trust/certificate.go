package trust

import (
	"bytes"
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
}

// An authority determines which certificates are accepted, and for whom.
type authority struct {
	roots, between  []*x509.Certificate
	stampers        []*x509.Certificate // of timestamp authorities; only for Fulcio
	email, hostname string
	issuer          string // the OIDC issuer with which the owner logged in; empty if the authority is not Fulcio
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
	if d.Issuer == "" || d.Email == "" {
		return nil, errors.New("oidcIssuer: oidcIssuer and subjectEmail are both required")
	}
	a = &authority{email: d.Email, issuer: d.Issuer}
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

// subject returns for whom certificates are accepted, for messages.
func (a *authority) subject() string {
	if a.email != "" {
		return a.email
	}
	return a.hostname
}

// verifyCertificate returns an error unless the authority has issued the certificate, the certificate is valid at the
// given time, and its subject is the one that the policy names.
func (a *authority) verifyCertificate(leaf *x509.Certificate, chain [][]byte, at time.Time) error {
	roots := poolOf(a.roots)
	between := poolOf(a.between)
	for _, der := range chain {
		if c, err := x509.ParseCertificate(der); err == nil { // if it is needed, the verification below fails
			between.AddCert(c)
		}
	}
	if a.email != "" && !slices.Contains(leaf.EmailAddresses, a.email) {
		return reasonf("Required email %q not found (got %q)", a.email, leaf.EmailAddresses)
	}
	if a.hostname != "" {
		if err := leaf.VerifyHostname(a.hostname); err != nil {
			return reasonf("Unexpected subject hostname: %v", err)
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
	scopes := []rules{p.otherwise}
	for _, name := range slices.Sorted(maps.Keys(p.scopes)) {
		scopes = append(scopes, p.scopes[name])
	}
	for _, r := range scopes {
		for _, one := range r.all {
			s, is := one.(signed)
			if !is || s.authority == nil {
				continue
			}
			for _, c := range slices.Concat(s.authority.roots, s.authority.between) {
				all = append(all, Certificate{r.scope, c.Subject.String(), c.NotAfter})
			}
		}
	}
	return all
}
