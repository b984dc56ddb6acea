package lines_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/appliance/wait"
)

const (
	firewalledHost = "storage.test" // connections to it time out
	mirrorHost     = "mirror.test"
	mirrorRepo     = "copy/app"
)

// A matcher selects requests.
type matcher func(*http.Request) bool

func urlHas(parts ...string) matcher {
	return func(r *http.Request) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(r.Host+r.RequestURI, part) })
	}
}

// damaged returns the requests that fail, and sets v.lacking. It may change the images.
func (v *voyage) damaged(m mix) matcher {
	brief := 110 * time.Second
	if m.line == "outages" { // together they must stay below two minutes
		brief = 20 * time.Second
	}

	firstLayer := ocitest.Noise("0", smallLayer)
	switch m.damage {
	case "flaky":
		return oneInTen()
	case "brief":
		return during(brief, 0, urlHas(repo+"/blobs/"))
	case "layer":
		v.lacking = 1
		return urlHas(firstLayer.Digest.Encoded())
	case "base":
		v.lacking = len(v.images) * 2 / 3
		for n := range v.lacking {
			v.images[n] = imageOf([]ocitest.Blob{ocitest.Noise(fmt.Sprint("top", n), smallLayer), firstLayer})
		}
		return urlHas(firstLayer.Digest.Encoded())
	case "row":
		v.lacking = 5
		return urlHas(blobNames(v.images[:v.lacking])...)
	case "manifest":
		v.lacking = 1
		return urlHas(repo+"/manifests/0", "/manifests/"+v.images[0].Digest.String())
	case "storage":
		v.lacking = len(v.images)
		return urlHas(repo + "/blobs/")
	case "mirror-brief":
		return during(brief, 10, urlHas(mirrorHost))
	case "mirror-dead":
		return urlHas(mirrorHost)
	case "origin-dead":
		return urlHas(sitestest.UpstreamHost)
	}
	return urlHas()
}

func blobNames(images []ocitest.Image) (names []string) {
	for _, i := range images {
		for _, b := range i.Blobs {
			names = append(names, b.Digest.Encoded())
		}
	}
	return names
}

// oneInTen spares the first requests, because a job does not wait for a registry that has never responded.
func oneInTen() matcher {
	var count atomic.Uint64
	return func(*http.Request) bool {
		n := count.Add(1)
		return n > 3 && rand.New(rand.NewPCG(n, 1)).IntN(10) == 0
	}
}

// during matches for a time, which begins after some spared requests.
func during(lasts time.Duration, spared int64, matches matcher) matcher {
	var count atomic.Int64
	first := sync.OnceValue(time.Now)
	return func(r *http.Request) bool {
		return matches(r) && count.Add(1) > spared && time.Since(first()) < lasts
	}
}

// failing returns a proxy that fails some requests.
func failing(registry http.Handler, matches matcher, symptom string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !matches(r) {
			registry.ServeHTTP(w, r)
			return
		}

		switch symptom {
		case "firewall":
			http.Redirect(w, r, "https://"+firewalledHost+r.URL.Path, http.StatusTemporaryRedirect)
		case "late":
			wait.For(r.Context(), 30*time.Second)
			w.WriteHeader(http.StatusGatewayTimeout)
		case "silent":
			wait.For(r.Context(), time.Hour)
			panic(http.ErrAbortHandler)
		case "closed":
			panic(http.ErrAbortHandler)
		default:
			status, _ := strconv.Atoi(symptom)
			w.WriteHeader(status)
		}
	})
}

// A gainWatch sees when the shore has last sent or received something new of the job.
type gainWatch struct {
	seen sync.Map
	last atomic.Int64 // Unix time
}

func (g *gainWatch) idle() time.Duration { return time.Since(time.Unix(g.last.Load(), 0)) }

func (g *gainWatch) around(registry http.Handler) http.Handler {
	g.last.Store(time.Now().Unix())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		registry.ServeHTTP(w, r)

		if r.Context().Err() != nil && r.Method != http.MethodGet {
			return
		}
		_, repeated := g.seen.LoadOrStore(r.Method+r.Host+r.RequestURI+r.Header.Get("Range"), true)
		if !repeated && urlHas(repo, mirrorRepo)(r) {
			g.last.Store(time.Now().Unix())
		}
	})
}
