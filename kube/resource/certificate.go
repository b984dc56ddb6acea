package resource

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/tls/certfile"
)

// caKey is the key for the rest of the certificate chain in the Secret of a route, as in OpenShift.
const caKey = "tls.cacrt"

// RouteCertificate returns the certificate, with its chain, and the key in a route's Secret, both in PEM. It returns an
// error if they cannot be read, or are for another name than hostname. The dates do not matter, because the clock may
// be wrong; now only chooses between several certificates for one key.
func RouteCertificate(secret map[string][]byte, hostname string, now time.Time) (cert, key []byte, err error) {
	cert = secret[corev1.TLSCertKey]
	key = secret[corev1.TLSPrivateKeyKey]
	if len(cert) == 0 || len(key) == 0 {
		return nil, nil, fmt.Errorf("its Secret needs the keys %s and %s", corev1.TLSCertKey, corev1.TLSPrivateKeyKey)
	}
	if chain := secret[caKey]; len(chain) > 0 {
		cert = slices.Concat(cert, []byte("\n"), chain)
	}
	pair, err := certfile.ParsePair(certfile.File{Name: corev1.TLSCertKey, Content: cert},
		certfile.File{Name: corev1.TLSPrivateKeyKey, Content: key}, now)
	if err != nil {
		return nil, nil, err
	}
	leaf := pair.Chain[0]
	if err := leaf.VerifyHostname(hostname); err != nil && len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 {
		return nil, nil, pair.Judge(certfile.SystemRoots).Flaw
	} else if err != nil {
		return nil, nil, fmt.Errorf("its certificate is for another name: %w", err)
	}
	return pair.PEM()
}

// CheckCertificates describes the first problem in the ConfigMap name, whose data has CA certificates by host. It
// returns "" if there is no problem.
func CheckCertificates(name string, data map[string][]byte) string {
	if len(data) == 0 {
		return fmt.Sprintf("ConfigMap %s has no certificate", name)
	}
	for _, key := range sortedKeys(data) {
		if _, err := (certfile.File{Name: key, Content: data[key]}).Authorities(); err != nil {
			return fmt.Sprintf("ConfigMap %s, key %v", name, err)
		}
	}
	return ""
}
