package bundle_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

// A minimal registry has tokens, and otherwise only what the specification requires: no referrers API, no catalog, and
// by default no mounts. test/clients has the same loads with Distribution.
type minimal struct {
	mounts bool
	before func(*http.Request) (status int) // 0 lets the request pass; may be nil

	mu      sync.Mutex
	content map[string][]byte // by the path below /v2/
	puts    int
}

var registryPath = regexp.MustCompile(`^/v2/(.+)/(blobs|manifests|referrers|tags)/(.*)$`)

func (m *minimal) RoundTrip(r *http.Request) (*http.Response, error) {
	var body bytes.Buffer
	if r.Body != nil {
		defer r.Body.Close()
		if _, err := body.ReadFrom(r.Body); err != nil {
			return nil, err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	header := http.Header{}
	status, text := m.serve(header, r, body.Bytes())
	return &http.Response{
		StatusCode: status, Header: header, Request: r,
		Body: io.NopCloser(bytes.NewReader(text)), ContentLength: int64(len(text)),
	}, nil
}

func (m *minimal) serve(h http.Header, r *http.Request, body []byte) (int, []byte) {
	query, token := r.URL.Query(), r.Header.Get("Authorization")
	path := registryPath.FindStringSubmatch(r.URL.Path)
	switch {
	case r.URL.Path == "/token":
		return http.StatusOK, fmt.Appendf(nil, `{"token": %q}`, strings.Join(query["scope"], ";"))
	case path == nil:
		h.Set("WWW-Authenticate", `Bearer realm="https://far.test/token"`)
		return http.StatusUnauthorized, nil
	}
	if m.before != nil {
		if status := m.before(r); status != 0 {
			return status, []byte("no, " + token)
		}
	}
	repository, kind, name := path[1], path[2], path[3]
	switch {
	case kind == "tags":
		return m.tags(repository)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		if text, is := m.content[repository+"/"+kind+"/"+name]; is {
			return http.StatusOK, text
		}
		return http.StatusNotFound, nil
	case !strings.Contains(token, ":"+repository+":push"):
		return http.StatusForbidden, nil
	case r.Method == http.MethodPost && m.mounts && strings.Contains(token, ":"+query.Get("from")+":pull"):
		blob := "/blobs/" + query.Get("mount")
		m.content[repository+blob] = m.content[query.Get("from")+blob]
		return http.StatusCreated, nil
	case r.Method == http.MethodPost:
		h.Set("Location", "1?state=a")
		return http.StatusAccepted, nil
	}
	d := digest.FromBytes(body).String()
	if kind == "blobs" && (query.Get("digest") != d || query.Get("state") != "a") ||
		kind == "manifests" && !m.hasParts(repository, manifest.Stored(body)) {
		return http.StatusBadRequest, nil
	}
	m.puts++
	m.content[repository+"/"+kind+"/"+d] = body
	m.content[repository+"/"+kind+"/"+name] = body
	return http.StatusCreated, nil
}

func (m *minimal) tags(repository string) (int, []byte) {
	tags := []string{}
	for path := range m.content {
		if tag, is := strings.CutPrefix(path, repository+"/manifests/"); is && !strings.Contains(tag, ":") {
			tags = append(tags, tag)
		}
	}
	text, _ := json.Marshal(map[string]any{"tags": tags})
	return http.StatusOK, text
}

func (m *minimal) hasParts(repository string, of manifest.Manifest) bool {
	for kind, parts := range map[string][]ocispec.Descriptor{"/blobs/": of.Layers, "/manifests/": of.Manifests} {
		for _, part := range parts {
			if m.content[repository+kind+part.Digest.String()] == nil {
				return false
			}
		}
	}
	return true
}

func (m *minimal) load(t *testing.T, l bundle.Loader, from bundle.Source) (bundle.LoadReport, error) {
	t.Helper()
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return m, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if m.content == nil {
		m.content = map[string][]byte{}
	}
	l.To = bundle.Registries{Client: client}.Target("far.test", l.Prefix, false)
	return l.Load(t.Context(), oneStream{from})
}

// oneStream loads one blob at a time. Fake time does not advance while another stream waits for a mutex.
type oneStream struct{ bundle.Source }

func (oneStream) Streams() int { return 1 }

func (s oneStream) Based() bool {
	b, is := s.Source.(*bundle.Bundle)
	return is && b.Based()
}

func (m *minimal) holds(t *testing.T, repository, tag string, i image) {
	t.Helper()
	if digest.FromBytes(m.content[repository+"/manifests/"+tag]) != i.Digest {
		t.Errorf("%s:%s is not %s", repository, tag, i.Digest)
	}
}

func (s *site) bundle(q bundle.Request) *bundle.Bundle {
	s.t.Helper()
	dir, _ := create(s.t, s, q)
	b, err := bundle.Open(dir, nil)
	s.must(err)
	return b
}

func TestALoadIntoAnyRegistryResumesAtEachRequest(t *testing.T) {
	t.Parallel()
	near := newSite(t)
	app := near.push("team/app", "1", 1, nil, 100)
	pinned := near.push("team/tool", "", 1, nil, 100, 50)
	signature := near.push("team/app", "", 2, &app.Descriptor, 10)
	b := near.bundle(request("team/app:1", "team/tool@"+pinned.Digest.String()))
	l := bundle.Loader{Prefix: "site", MaxDepth: 2}
	synctest.Test(t, func(t *testing.T) {
		for last := range 56 {
			requests := 0
			far := &minimal{mounts: last%2 == 0, before: func(*http.Request) int {
				if requests++; requests > last {
					return http.StatusBadGateway
				}
				return 0
			}}
			if _, err := far.load(t, l, b); (err != nil) != (requests > last) {
				t.Fatalf("the registry failed after %d of %d requests: %v", last, requests, err)
			}
			far.before = nil
			if r, err := far.load(t, l, b); err != nil || strings.Count(strings.Join(r.Notes, " "), "retention") != 1 {
				t.Fatalf("got %v with the notes %q, want one note about retention", err, r.Notes)
			}
			far.holds(t, "site/team-app", "1", app)
			far.holds(t, "site/team-app", "digest-sha256-"+signature.Digest.Encoded(), signature)
			far.holds(t, "site/team-tool", "digest-sha256-"+pinned.Digest.Encoded(), pinned)
			// There are 5 blobs, 3 manifests and a list of referrers. Without mounts, 2 shared blobs are copied.
			// Each of the 2 markers takes 3 writes.
			if want := 15 + 2*(last%2); far.puts != want {
				t.Errorf("interrupted after %d requests: %d writes, want %d", last, far.puts, want)
			}
		}
	})
}

func TestTheFallbackTagKeepsWhatItHas(t *testing.T) {
	t.Parallel()
	far := &minimal{}
	var b *bundle.Bundle
	var app image
	var fallback string
	for seed := range uint64(2) {
		near := newSite(t)
		app = near.push("app", "1", 9, nil, 100)
		fallback = "sha256-" + app.Digest.Encoded()
		signature := near.push("app", "", seed, &app.Descriptor, 10)
		near.put("app", fallback, ocitest.Index(signature.entry()))
		b = near.bundle(request("app:1"))
		_, err := far.load(t, bundle.Loader{}, b)
		near.must(err)
	}
	if listed := manifest.Stored(far.content["app/manifests/"+fallback]).Manifests; len(listed) != 2 {
		t.Errorf("two bundles have left the referrers %v", listed)
	}
	far.content["app/manifests/"+fallback] = far.content["app/manifests/1"] // as oc-mirror does
	if r, err := far.load(t, bundle.Loader{}, b); err != nil || len(r.Rejected) != 1 {
		t.Errorf("with an image under the tag: %+v, %v", r, err)
	}
	far.holds(t, "app", fallback, app)
}

func TestAnotherRegistryMayRejectAPartialIndex(t *testing.T) {
	t.Parallel()
	near, far := newSite(t), &minimal{}
	multi(near, "multi", "1")
	app := near.push("app", "1", 9, nil, 100)
	q := request("multi:1", "app:1")
	q.Platforms = []bundle.Platform{{OS: "linux", Architecture: "amd64"}}
	r, err := far.load(t, bundle.Loader{}, near.bundle(q))
	if err != nil || !slices.Equal(namesIn(r.Rejected), []string{"multi:1"}) || len(r.Damaged) > 0 ||
		!strings.Contains(r.Rejected[0].Why, "without --platform") {
		t.Errorf("%+v, %v", r, err)
	}
	far.holds(t, "app", "1", app)
}

func TestFlattenedNamesMustNotCollide(t *testing.T) {
	t.Parallel()
	near, far := newSite(t), &minimal{}
	near.push("a/b-c", "1", 1, nil)
	near.push("a-b/c", "1", 2, nil)
	_, err := far.load(t, bundle.Loader{MaxDepth: 1}, near.bundle(request("a/b-c:1", "a-b/c:1")))
	if err == nil || !strings.Contains(err.Error(), "would both become a-b-c") || far.puts > 0 {
		t.Errorf("%d writes, %v", far.puts, err)
	}
}

func TestFlattenedNamesMustNotCollideWithAnEarlierLoad(t *testing.T) {
	t.Parallel()
	near, far := newSite(t), &minimal{}
	near.push("a/b-c", "1", 1, nil)
	near.push("a/b-c", "skerry-full-name", 2, nil) // it must not replace the marker
	first := near.bundle(request("a/b-c:1", "a/b-c:skerry-full-name"))
	for range 2 {
		_, err := far.load(t, bundle.Loader{MaxDepth: 1}, first)
		near.must(err)
	}
	far.puts = 0
	for name, depth := range map[string]int{"a-b/c": 1, "a-b-c": 0} {
		near.push(name, "1", 3, nil)
		_, err := far.load(t, bundle.Loader{MaxDepth: depth}, near.bundle(request(name+":1")))
		if !strings.Contains(fmt.Sprint(err), `"a/b-c" of an earlier load`) || far.puts > 0 {
			t.Errorf("%s: %d writes, %v", name, far.puts, err)
		}
	}
}

func TestAFailingUploadDoesNotBlameTheBundle(t *testing.T) {
	t.Parallel()
	near := newSite(t)
	near.push("app", "1", 1, nil)
	b := near.bundle(request("app:1"))
	synctest.Test(t, func(t *testing.T) {
		for status, want := range map[int]string{400: "400 no", 401: "podman login far.test", 429: "<nil>", 503: "<nil>"} {
			failed := false
			far := &minimal{before: func(r *http.Request) int {
				if r.Method != http.MethodPut || failed {
					return 0
				}
				failed = true
				return status
			}}
			r, err := far.load(t, bundle.Loader{}, b)
			if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "app:push") || r.Damaged != nil {
				t.Errorf("after one %d: %+v, %v; want %s, without the token", status, r, err, want)
			}
		}
	})
}

func TestABlockedMarkerStillDetectsACollision(t *testing.T) {
	t.Parallel()
	near, far := newSite(t), &minimal{}
	far.before = func(r *http.Request) int {
		path := strings.TrimPrefix(r.URL.Path, "/v2/")
		if r.Method != http.MethodPut && strings.Contains(path, "/manifests/") && far.content[path] != nil {
			return http.StatusPreconditionFailed
		}
		return 0
	}
	for i, name := range []string{"a/b-c", "a/b-c", "a-b/c"} {
		near.push(name, "1", uint64(i), nil)
		r, err := far.load(t, bundle.Loader{MaxDepth: 1}, near.bundle(request(name+":1")))
		if strings.Contains(fmt.Sprint(err), "would both become") != (i == 2) || i < 2 && (err != nil || r.Tags != 1) {
			t.Errorf("load %d of %s: %+v, %v", i, name, r, err)
		}
	}
}

func TestReadsThatOnlySaveWorkDoNotDecideALoad(t *testing.T) {
	t.Parallel()
	near := newSite(t)
	app := near.push("app", "1", 1, nil, 100)
	near.push("copy", "1", 1, nil, 100)
	b := near.bundle(request("app:1", "copy:1"))
	synctest.Test(t, func(t *testing.T) {
		for _, status := range []int{400, 403, 405, 412, 429, 503} {
			far := &minimal{before: func(r *http.Request) int {
				if r.Method == http.MethodGet || r.Method == http.MethodHead || r.URL.Query().Has("mount") {
					return status
				}
				return 0
			}}
			if r, err := far.load(t, bundle.Loader{}, b); err != nil || !r.Complete() {
				t.Errorf("%d: %+v, %v", status, r, err)
			}
			far.holds(t, "app", "1", app)
			far.holds(t, "copy", "1", app)
		}
	})
}

func TestTheBaseOfABundleMayBeInABlockedImage(t *testing.T) {
	t.Parallel()
	near, far := newSite(t), &minimal{}
	old := near.push("a", "1", 1, nil, 100)
	_, err := far.load(t, bundle.Loader{}, near.bundle(request("a:1")))
	near.must(err)
	near.push("a", "2", 2, nil, 100)
	moved := near.push("b", "1", 1, nil, 100, 50)
	q, c, dir := request("a:2", "b:1"), near.creator(), t.TempDir()
	c.Have.Blobs, q.Base = []digest.Digest{old.blobs[0].Digest}, &bundle.Base{}
	_, err = c.Create(t.Context(), dir, q)
	near.must(err)
	delta, err := bundle.Open(dir, nil)
	near.must(err)
	for _, step := range [][2]string{{"/v2/", "an account that can pull"}, {"/v2/a/manifests/1", "<nil>"}} {
		far.before = func(r *http.Request) int {
			if strings.HasPrefix(r.URL.Path, step[0]) && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
				return http.StatusPreconditionFailed
			}
			return 0
		}
		if _, err := far.load(t, bundle.Loader{}, delta); !strings.Contains(fmt.Sprint(err), step[1]) {
			t.Errorf("without reads of %s: %v, want %s", step[0], err, step[1])
		}
	}
	far.holds(t, "b", "1", moved)
}
