package node_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

func TestAnImportOfARegistryOverlapsItsRequests(t *testing.T) {
	t.Parallel()
	const images = 16
	base := ocitest.Noise("base", 100_000)
	for limit, peak := range map[int]int{0: remote.RequestsMax, 4: 4} {
		far := &ocitest.Origin{Limit: limit, Delay: func() time.Duration { return 50 * time.Millisecond }}
		var want []digest.Digest
		for n := range images {
			image := ocitest.New(ocitest.Config(fmt.Sprintf(`{"n":%d}`, n)), base)
			want = append(want, far.Add(fmt.Sprint("team/r", n/2), fmt.Sprint("v", n%2), image).Digest)
		}
		server := httptest.NewServer(far)
		t.Cleanup(server.Close)
		host := server.Listener.Addr().String()
		near := start(t, appliance.Config{Data: t.TempDir()})
		near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
			"spec: {registrySources: {insecureRegistries: ['" + host + "']}}\n")
		q := api.ImportRequest{Source: host + "/*", Repository: "*"}
		report, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
		var got []digest.Digest
		for _, i := range report.Images {
			got = append(got, i.Digest)
		}
		if err != nil || !slices.Equal(got, want) || len(report.Lacking) > 0 {
			t.Errorf("limit %d: %+v, %v", limit, report, err)
		}
		if c := far.Counts(); c.Peak != peak || c.Manifests != images || c.BlobBytes >= 2*base.Size {
			t.Errorf("limit %d: %+v, want each manifest and the base layer once", limit, c)
		}
	}
}
