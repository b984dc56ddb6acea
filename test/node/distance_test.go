package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/line"
)

func TestAnImportOfARegistryOverlapsItsRequests(t *testing.T) {
	faketime.Parallel(t)
	const images = 16
	base := ocitest.Noise("base", 100_000)
	for limit, peak := range map[int]int{0: remote.RequestsMax, 4: 4} {
		far := &ocitest.Origin{Limit: limit, Delay: func() time.Duration { return 50 * time.Millisecond }}
		var want []digest.Digest
		for n := range images {
			image := ocitest.New(ocitest.Config(fmt.Sprintf(`{"n":%d}`, n)), base)
			want = append(want, far.Add(fmt.Sprint("team/r", n/2), fmt.Sprint("v", n%2), image).Digest)
		}
		server := faketime.NewServer(far)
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

// The upstream admits one download, and the layer of the mirror never ends.
func TestAMirrorGivesItsConnectionToAPull(t *testing.T) {
	faketime.Parallel(t)
	far := new(ocitest.Origin)
	endless, wanted := ocitest.Noise("model", 500_000), ocitest.Config("{}")
	far.Add("lab/model", "1", ocitest.New(endless))
	far.Add("team/app", "1", ocitest.New(wanted))
	var busy atomic.Bool
	server := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, endless.Digest.String()):
			busy.Store(true)
			defer busy.Store(false)
			for rest := endless.Content; len(rest) > 0; rest = rest[100:] {
				_, _ = w.Write(rest[:100]) // the context ends with the connection
				if http.NewResponseController(w).Flush() != nil || !wait.For(r.Context(), 20*time.Millisecond) {
					return
				}
			}
		case busy.Load() && strings.Contains(r.URL.Path, "/blobs/"):
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			far.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	near := start(t, appliance.Config{Data: t.TempDir()})
	objects := line.Cache(server.Listener.Addr().String(), "mirror: [{repository: lab/model}]")
	for doc := range strings.SplitSeq(objects, "---\n") {
		near.apply(doc)
	}
	await.Within(time.Minute).Until(t, "the mirror downloads", busy.Load)
	near.want(http.StatusOK, http.MethodGet, "/v2/far/team/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, "/v2/far/team/app/blobs/"+wanted.Digest.String(), "", nil)
}
