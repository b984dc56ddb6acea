package ocitest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// An Origin is a registry in memory that can only be read. It has tokens, ranges, a catalog, and a referrers API that
// lists nothing. It is safe for concurrent use, but its fields must not change after the first request.
type Origin struct {
	// Delay, if not nil, returns how long the response to a request takes.
	Delay func() time.Duration
	// Limit, if not 0, is the number of concurrent requests above which the origin responds with 429.
	Limit int
	// IgnoresRanges makes it send whole blobs.
	IgnoresRanges bool

	mu      sync.Mutex // guards the rest
	objects map[string]Blob
	tags    map[string]map[string]string // by repository
	active  int
	counts  Counts
}

// Counts are the requests to an [Origin].
type Counts struct {
	Requests  int
	Peak      int // the most requests at once
	Throttled int
	Logins    int
	Manifests int   // GET requests
	BlobBytes int64 // that were sent or offered
}

// Add adds an image under a tag.
func (o *Origin) Add(repo, tag string, i Image) Image {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.objects == nil {
		o.objects, o.tags = map[string]Blob{}, map[string]map[string]string{}
	}
	if o.tags[repo] == nil {
		o.tags[repo] = map[string]string{}
	}
	o.tags[repo][tag] = i.Digest.String()
	for _, part := range append([]Image{i}, i.Entries...) {
		for _, b := range append([]Blob{{part.Descriptor, part.Payload}}, part.Blobs...) {
			o.objects[b.Digest.String()] = b
		}
	}
	return i
}

// Repositories returns the sorted catalog.
func (o *Origin) Repositories() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.tags))
}

// Tags returns the sorted tags of a repository.
func (o *Origin) Tags(repo string) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.tags[repo]))
}

// Counts returns the requests since its last call.
func (o *Origin) Counts() (c Counts) {
	o.locked(func() { c, o.counts = o.counts, Counts{} })
	return c
}

func (o *Origin) locked(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// RoundTrip serves a request without a network, so it works in fake time.
func (o *Origin) RoundTrip(r *http.Request) (*http.Response, error) {
	to := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), nil)
	to.Header = r.Header
	w := httptest.NewRecorder()
	o.ServeHTTP(w, to)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

// ServeHTTP implements [http.Handler].
func (o *Origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Docker-Distribution-Api-Version", "registry/2.0")
	w.Header().Set("Content-Type", "application/json")
	directory, name := path.Split(strings.TrimPrefix(r.URL.Path, "/v2/"))
	repo, kind := path.Split(path.Clean(directory))
	repo = path.Clean(repo)
	send := func(v map[string]any) { _ = json.NewEncoder(w).Encode(v) } // the client may have gone
	afterLast := func(names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return name <= r.FormValue("last") })
	}
	switch {
	case !o.admit(r.Context()):
		w.WriteHeader(http.StatusTooManyRequests)
	case r.URL.Path == "/token":
		o.locked(func() { o.counts.Logins++ })
		send(map[string]any{"token": "open", "expires_in": 3600})
	case r.Header.Get("Authorization") != "Bearer open":
		challenge(w, r)
	case r.URL.Path == "/v2/":
	case name == "_catalog":
		send(map[string]any{"repositories": afterLast(o.Repositories())})
	case kind == "tags":
		send(map[string]any{"name": repo, "tags": afterLast(o.Tags(repo))})
	case kind == "referrers":
		w.Header().Set("Content-Type", ocispec.MediaTypeImageIndex)
		send(map[string]any{"schemaVersion": 2, "manifests": []any{}})
	default:
		o.serveObject(w, r, repo, kind, name)
	}
}

// admit counts and delays a request. It returns false if there are too many.
func (o *Origin) admit(ctx context.Context) (admitted bool) {
	var delay time.Duration
	o.locked(func() {
		o.counts.Requests++
		if admitted = o.Limit == 0 || o.active < o.Limit; !admitted {
			o.counts.Throttled++
			return
		}
		o.active++
		o.counts.Peak = max(o.counts.Peak, o.active)
		if o.Delay != nil {
			delay = o.Delay()
		}
	})
	if !admitted {
		return false
	}
	select {
	case <-time.After(delay):
	case <-ctx.Done():
	}
	o.locked(func() { o.active-- })
	return true
}

func challenge(w http.ResponseWriter, r *http.Request) {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="%s://%s/token",service="origin"`, scheme, r.Host))
	w.WriteHeader(http.StatusUnauthorized)
}

func (o *Origin) serveObject(w http.ResponseWriter, r *http.Request, repo, kind, name string) {
	var b Blob
	o.locked(func() { b = o.objects[cmp.Or(o.tags[repo][name], name)] })
	if b.Digest == "" {
		http.Error(w, `{"errors":[{"code":"MANIFEST_UNKNOWN"}]}`, http.StatusNotFound)
		return
	}
	if o.IgnoresRanges {
		r = r.Clone(r.Context())
		r.Header.Del("Range")
	}
	first, last := int64(0), b.Size-1
	_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last) // either may be absent
	switch {
	case r.Method != http.MethodGet:
	case kind == "manifests":
		o.locked(func() { o.counts.Manifests++ })
	default:
		o.locked(func() { o.counts.BlobBytes += last - first + 1 })
	}
	w.Header().Set("Content-Type", b.MediaType)
	w.Header().Set("Docker-Content-Digest", b.Digest.String())
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b.Content))
}

// Noise returns a layer that nothing can compress. It begins like a gzip file, so that tools copy it unchanged. Equal
// arguments give equal layers.
func Noise(name string, size int) Blob {
	var seed [32]byte
	copy(seed[:], name)
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(content) // never fails
	copy(content, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03")
	return NewBlob(ocispec.MediaTypeImageLayerGzip, content)
}
