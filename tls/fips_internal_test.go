//go:build !race

package tls

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/fips/fipstest"
)

func TestWeakKeysAreRejectedWithOnlyApprovedAlgorithms(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		const short, long = "c2hvcnQ=", "MDEyMzQ1Njc4OWFiY2RlZg=="
		for _, text := range []string{"hmac-md5:k:" + long, "hmac-sha1:k:" + long, "hmac-sha256:k:" + short} {
			if _, err := readTSIGKey(keyFile(t, "key", text)); err == nil || !strings.Contains(err.Error(), "fips140=only") {
				t.Errorf("%s: %v", text, err)
			}
		}
		if _, err := readTSIGKey(keyFile(t, "key", "hmac-sha224:k:"+long)); err != nil {
			t.Error(err)
		}
		if _, err := (ACME{EABKeyFile: keyFile(t, "key", short)}).credentials(); err == nil {
			t.Error("a short key of an external account was accepted")
		}
	})
}
