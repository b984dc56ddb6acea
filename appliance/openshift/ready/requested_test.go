package ready_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/meta"
)

const requestsOfASite = 20

// newFleet returns a centre whose sites all ask for the same images. The centre has every second one.
func newFleet(t testing.TB, size int) *world {
	t.Helper()
	w := newWorld(t)
	var health api.SiteHealth
	for i := range requestsOfASite {
		tag := "v" + strconv.Itoa(i)
		health.Requests.Images = append(health.Requests.Images, api.RequestedImage{Name: "/team/app:" + tag})
		if i%2 == 0 {
			w.push("team/app", tag, releasetest.NewImage(t, "amd64", map[string]string{"tag": tag}, nil))
		}
	}

	var sites []api.SiteStatus
	for i := range size {
		sites = append(sites, api.SiteStatus{Name: fmt.Sprint("ship-", i), Health: &health})
	}
	w.Requests = func() (api.Requests, error) { return api.Requests{}, nil }
	w.Sites = func(context.Context) ([]api.SiteStatus, []api.Withdrawal, error) { return sites, nil, nil }
	return w
}

func (w *world) requested() api.Readiness {
	w.t.Helper()
	answer, err := w.Ready(w.t.Context(), api.Viewer{Admin: true}, api.ReadyRequest{Requested: true})
	w.must(err)
	return answer
}

func TestARequestOfManySitesIsLookedUpOnce(t *testing.T) {
	const size = 50
	w := newFleet(t, size)
	lookups := 0
	w.TagPlaces = func(host string, repo meta.RepoName) []meta.RepoName {
		lookups++
		return w.Places(host, repo)
	}

	answer := w.requested()
	if lookups != requestsOfASite {
		t.Errorf("%d lookups for %d images", lookups, requestsOfASite)
	}
	if len(answer.Problems) != size*requestsOfASite/2 || len(answer.Missing) != requestsOfASite/2 {
		t.Errorf("%d problems and %d missing images", len(answer.Problems), len(answer.Missing))
	}
	for _, m := range answer.Missing {
		if len(m.NeededBy) != size {
			t.Errorf("%s is needed by %d sites", m.Name, len(m.NeededBy))
		}
	}
}

func BenchmarkRequestsOfAFleet(b *testing.B) {
	for _, size := range []int{100, 1000, 10000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			w := newFleet(b, size)
			for b.Loop() {
				w.requested()
			}
		})
	}
}
