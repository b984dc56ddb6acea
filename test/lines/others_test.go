package lines_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/appliance/wait"
)

const (
	otherRepo   = "team/other"
	otherCached = sitestest.UpstreamName + "/" + otherRepo
	othersEvery = 5 * time.Second
)

// beginOthers lets other clients of the ship use the same registry.
func (v *voyage) beginOthers(kind string) (stop func()) {
	ctx, cancel := context.WithCancel(v.T.Context())
	var running sync.WaitGroup
	switch kind {
	case "heads":
		running.Go(func() { v.checkTags(ctx) })
	case "pulls":
		running.Go(func() { v.pullOtherBlobs(ctx) })
	case "joins":
		running.Go(func() { v.pullSameBlobs(ctx) })
	case "job":
		imageOf(noiseLayers("other", 2, 3*largeLayer)).Push(v.T, v.shoreClient(), otherRepo, "1")
		running.Go(func() {
			q := api.ImportRequest{Source: sitestest.UpstreamHost + "/" + otherRepo + ":1"}
			_, _ = v.ship.Upstream.Importer.Import(ctx, q, sitestest.User, nil) // only its load counts
		})
		v.Pass(15 * time.Second)
	}

	return func() {
		cancel()
		running.Wait()
	}
}

// askShip returns the status of a request, or 0 if the response breaks off.
func (v *voyage) askShip(ctx context.Context, method, path string) int {
	r := httptest.NewRequestWithContext(ctx, method, "/v2/"+path, nil)
	r.Header.Set("Accept", "*/*")
	response, err := direct{v.ship.V2}.RoundTrip(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

func (v *voyage) checkTags(ctx context.Context) {
	for n := 0; wait.For(ctx, othersEvery); n++ {
		v.askShip(ctx, http.MethodHead, fmt.Sprint(otherCached, "/manifests/", n))
	}
}

func (v *voyage) pullOtherBlobs(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		layers := noiseLayers(fmt.Sprint("other", n), 20, 500)
		_ = imageOf(layers).TryPush(ctx, v.shoreClient(), otherRepo, fmt.Sprint(n)) // fails only after the end
		v.askShip(ctx, http.MethodGet, fmt.Sprint(otherCached, "/manifests/", n))
		for _, l := range layers {
			if wait.For(ctx, othersEvery) {
				v.askShip(ctx, http.MethodGet, otherCached+"/blobs/"+l.Digest.String())
			}
		}
	}
}

// pullSameBlobs requests the blobs of the first and the last image, so that pulls and the job share transfers.
func (v *voyage) pullSameBlobs(ctx context.Context) {
	names := append(blobNames(v.images[:1]), blobNames(v.images[len(v.images)-1:])...)
	for n := 0; wait.For(ctx, othersEvery); n++ {
		v.askShip(ctx, http.MethodGet, v.target+"/blobs/sha256:"+names[n%len(names)])
	}
}
