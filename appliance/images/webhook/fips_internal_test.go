//go:build !race

package webhook

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/fips/fipstest"
	"skerry.dev/skerry/kube/resource"
)

func signWithKeyOf(bytes int) error {
	_, err := authenticate(http.Header{}, nil, map[string][]byte{resource.SigningKey: make([]byte, bytes)})
	return err
}

func TestAShortKeyIsRejectedWithOnlyApprovedAlgorithms(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		if short, long := signWithKeyOf(13), signWithKeyOf(14); short == nil || long != nil {
			t.Errorf("13 bytes: %v; 14 bytes: %v", short, long)
		}
	})
}

func TestAShortKeyIsReportedInFIPSMode(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "on", func(t *testing.T) {
		if err := signWithKeyOf(13); err != nil || len(fips.Used()) != 1 {
			t.Errorf("features %q: %v", fips.Used(), err)
		}
	})
}
