//go:build !race

package release_test

import (
	"crypto/fips140"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/fips/fipstest"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

func TestOpenPGPWorksInFIPSModeAndIsReported(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		d := digest.FromString("release")
		var key *releasetest.Key
		var signature []byte
		fips140.WithoutEnforcement(func() {
			key = releasetest.NewKey(t)
			signature = key.Sign(t, d)
		})
		keys, err := release.ParseKeys(key.Public)
		if err == nil {
			_, err = keys.Verify(signature, d, time.Now())
		}
		if err != nil || len(fips.Used()) != 1 {
			t.Errorf("features %q: %v", fips.Used(), err)
		}
	})
}
