//go:build !race

package certfile

import (
	"crypto/x509"
	"testing"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/fips/fipstest"
)

func TestASHA1SignatureIsReportedInFIPSMode(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		if selfSigned(&x509.Certificate{SignatureAlgorithm: x509.SHA1WithRSA}) || len(fips.Used()) != 1 {
			t.Errorf("a certificate without a key is valid, or the features are wrong: %q", fips.Used())
		}
	})
}
