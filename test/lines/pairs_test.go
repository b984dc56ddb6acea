package lines_test

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/appliance/wait"
)

// A pair is an import with two faults that the random mixes lack.
type pair struct {
	proxy    func(*voyage) http.Handler
	mirrored bool // there is a mirror without images
	images   int  // at least so many of 40 arrive
	fails    bool
	within   time.Duration
}

var pairs = map[string]pair{
	"a broken mirror, and the origin goes away": {
		mirrored: true, fails: true, within: 6 * time.Minute,
		proxy: func(v *voyage) http.Handler {
			origin := failing(v.shore, during(time.Hour, 6, urlHas(sitestest.UpstreamHost)), "closed")
			return failing(origin, urlHas(mirrorRepo), "502")
		},
	},
	"a mirror demands pauses, and a tag is deleted": {
		mirrored: true, images: 39, fails: true, within: 13 * time.Minute,
		proxy: func(v *voyage) http.Handler {
			return demanding(failing(v.shore, urlHas("/manifests/0"), "404"), urlHas(mirrorHost), "600")
		},
	},
	"the origin of an empty mirror demands one pause": {
		mirrored: true, images: 40, within: 5 * time.Minute,
		proxy: func(v *voyage) http.Handler {
			return demanding(v.shore, during(3*time.Minute, 0, urlHas(repo+"/manifests/sha256-")), "190")
		},
	},
	"a proxy responds in place of the mirror": {
		mirrored: true, images: 40, fails: true, within: time.Minute,
		proxy: func(v *voyage) http.Handler { return failing(v.shore, urlHas(mirrorHost), "404") },
	},
	"all blobs begin late, and one never": {
		images: 39, fails: true, within: 30 * time.Minute,
		proxy: func(v *voyage) http.Handler {
			late := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !urlHas("/blobs/")(r) || wait.For(r.Context(), time.Minute) {
					v.shore.ServeHTTP(w, r)
				}
			})
			return failing(late, urlHas(v.images[0].Blobs[1].Digest.Encoded()), "silent")
		},
	},
	"a proxy times out until its cache has the blob": {
		images: 40, within: 30 * time.Minute,
		proxy: func(v *voyage) http.Handler {
			var asked sync.Map
			cold := func(r *http.Request) bool {
				first, _ := asked.LoadOrStore(r.URL.Path, time.Now())
				return urlHas("/blobs/")(r) && time.Since(first.(time.Time)) < 80*time.Second
			}
			return failing(v.shore, cold, "late")
		},
	},
}

// demanding returns a proxy that responds to some requests with 429 and Retry-After.
func demanding(registry http.Handler, matches matcher, seconds string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", seconds)
		failing(registry, matches, "429").ServeHTTP(w, r)
	})
}

func TestImportsWithTwoFaults(t *testing.T) {
	for name, p := range pairs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sitestest.Run(t, func(w *sitestest.World) {
				v := newVoyage(w, 40)
				work := v.importAll()
				if p.mirrored {
					v.ship.Upstream.SetMirror(source, mirrorHost+"/"+mirrorRepo)
				}
				v.spoil(fault{limit: func(http.Handler) http.Handler { return p.proxy(v) }})

				began := time.Now()
				err := work()
				if took := time.Since(began); (err != nil) != p.fails || v.arrived() < p.images || took > p.within {
					t.Errorf("%d images after %v: %.300v", v.arrived(), took, err)
				}
			})
		})
	}
}
