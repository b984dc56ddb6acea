package node_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A deltaCache is a cache with a budget, which has version 1 of org/app already.
type deltaCache struct {
	*node
	centre *node
	line   *upstreamProxy
}

func newDeltaCache(t *testing.T) deltaCache {
	t.Helper()
	cfg := appliance.Config{Data: t.TempDir(), MetricsListen: "127.0.0.1:0"}
	far, near, l := startCacheWith(t, cfg, "link: {monthlyBytes: 1G}")
	s := deltaCache{near, far, l}
	s.update(1)
	return s
}

// pushVersion pushes a version of a repository, and returns its layer.
func (n *node) pushVersion(repo string, version int) []byte {
	n.t.Helper()
	layer := deltatest.Layer(version)
	n.putImage(repo, strconv.Itoa(version), fmt.Appendf(nil, `{"version":%d}`, version), layer)
	return layer
}

// update publishes a version at the centre, and pulls it through the ship. It returns the bytes that the pull has cost.
func (s deltaCache) update(version int) int64 {
	s.t.Helper()
	layer, before := s.centre.pushVersion("org/app", version), s.upstreamStatus().Used
	s.want(http.StatusOK, http.MethodGet, fmt.Sprint("/v2/plant/org/app/manifests/", version), "", nil)
	if s.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", layer), "", nil) != string(layer) {
		s.t.Fatalf("version %d came with wrong bytes", version)
	}
	eventuallySlow(s.t, "the layer is recorded", func() bool { // only then does a client that may push find it
		status, _, _ := s.head(blobPath("plant/org/app", layer))
		return status == http.StatusOK
	})
	return s.upstreamStatus().Used - before
}

// deltasAre lets f answer the requests for deltas.
func (s deltaCache) deltasAre(f http.HandlerFunc) {
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("deltas") {
			f(w, r)
		} else {
			s.line.to.ServeHTTP(w, r)
		}
	})
	s.line.answer.Store(&answer)
}

// changed returns a handler that changes the centre's deltas.
func (s deltaCache) changed(change func(head http.Header, body []byte) []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		got := httptest.NewRecorder()
		s.line.to.ServeHTTP(got, r)
		body := got.Body.Bytes()
		maps.Copy(w.Header(), got.Header())
		if got.Header().Get("Skerry-Delta-Old") != "" {
			body = change(w.Header(), body)
		}
		w.WriteHeader(got.Code)
		_, _ = w.Write(body)
	}
}

// sending returns a handler that sends a delta between two layers, whatever the request says.
func sending(t *testing.T, old, layer []byte) http.HandlerFunc {
	section := func(b []byte) *io.SectionReader { return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))) }
	var d bytes.Buffer
	if err := delta.Make(&d, section(old), section(layer)); err != nil {
		t.Fatal(err)
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Skerry-Delta-Old", digestOf(old))
		w.Header().Set("Etag", `"`+digestOf(d.Bytes())+`"`)
		w.Header().Set("Content-Length", strconv.Itoa(d.Len()))
		_, _ = w.Write(d.Bytes())
	}
}

// smallUpdate is more than an update costs as a delta, and far less than its layer.
const smallUpdate = 50_000

func TestAnUpdateComesAsADelta(t *testing.T) {
	faketime.Parallel(t)
	s := newDeltaCache(t)
	if n := s.update(2); n > smallUpdate {
		t.Errorf("a pull has cost %d bytes", n)
	}
	saved := s.upstreamStatus().Saved
	counted := s.metric("skerry_upstream_saved_bytes_total", "upstream", "plant")
	if saved < 1e6 || counted != float64(saved) {
		t.Errorf("saved %d bytes, and the metric has %v", saved, counted)
	}
	if is, err := s.centre.client().Status(t.Context()); err != nil || is.Deltas == nil || is.Deltas.Made != 1 ||
		is.Deltas.Sent != 1 || is.Deltas.Bytes != int64(len(deltatest.Layer(2)))-saved {
		t.Errorf("the centre has %+v (%v)", is.Deltas, err)
	}

	// A cut connection continues with the rest.
	var ranges atomic.Int64
	cut := s.changed(func(_ http.Header, body []byte) []byte { return body[:len(body)/2] })
	s.deltasAre(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") == "" || r.Header.Get("If-Range") == "" {
			cut(w, r)
			return
		}
		ranges.Add(1)
		s.line.to.ServeHTTP(w, r)
	})
	if n := s.update(3); n > smallUpdate || ranges.Load() != 1 {
		t.Errorf("with a cut: %d bytes, %d requests for the rest", n, ranges.Load())
	}

	// Imports and mirrors use deltas too, also after a restart.
	s.line.answer.Store(nil)
	s.stop()
	s.node = start(t, appliance.Config{Data: s.data})
	eventuallySlow(t, "the savings are known after a restart", func() bool { return s.upstreamStatus().Saved > 2e6 })
	before := s.upstreamStatus().Used
	s.centre.pushVersion("org/app", 4)
	q := api.ImportRequest{Source: s.line.host + "/org/app:4"}
	if _, err := s.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil {
		t.Fatal(err)
	}
	s.centre.pushVersion("org/app", 5)
	s.upstream(s.line, "link: {monthlyBytes: 1G}, mirror: [{repository: org/app}]")
	eventuallySlow(t, "the mirror has its delta", func() bool { return s.upstreamStatus().Saved > 4e6 })
	if n := s.upstreamStatus().Used - before; n > 2*smallUpdate {
		t.Errorf("an import and a mirror have cost %d bytes", n)
	}
}

func TestAfterAFailedDeltaTheWholeLayerComes(t *testing.T) {
	faketime.Parallel(t)
	s := newDeltaCache(t)
	whole := func(why string, version int, failures float64) {
		t.Helper()
		n := s.update(version)
		if got := s.metric("skerry_delta_failures_total"); n < 1e6 || n > 12e5 || got != failures {
			t.Errorf("%s: %d bytes came, and %v deltas have failed", why, n, got)
		}
	}
	s.deltasAre(s.changed(func(_ http.Header, body []byte) []byte { body[len(body)/2] ^= 1; return body }))
	whole("damaged on the way", 2, 1)
	s.deltasAre(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) })
	whole("refused by a proxy", 3, 1)
	s.deltasAre(func(w http.ResponseWriter, r *http.Request) {
		r.URL.RawQuery = ""
		s.line.to.ServeHTTP(w, r)
	})
	whole("the sender has none", 4, 1)
	if n := s.line.gets(digestOf(deltatest.Layer(4))); n != 1 {
		t.Errorf("a layer without a delta was asked for %d times", n)
	}

	s.line.answer.Store(nil)
	old := deltatest.Layer(4)
	damaged := bytes.Clone(old)
	damaged[500_000] ^= 1
	if err := os.WriteFile(blobFile(s.data, old), damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	if s.update(5); s.metric("skerry_delta_failures_total") != 1 {
		t.Error("the sender is blamed for a damaged layer here")
	}
	if now, _ := os.ReadFile(blobFile(s.data, old)); bytes.Equal(now, damaged) {
		t.Error("the damaged old layer stays")
	}
}

func TestNoClientGetsBytesOfAWrongDelta(t *testing.T) {
	faketime.Parallel(t)
	s := newDeltaCache(t)
	wrong := deltatest.Layer(2)
	wrong[500_000] ^= 1 // in a stored block
	s.deltasAre(sending(t, deltatest.Layer(1), wrong))
	if s.update(2); s.metric("skerry_delta_failures_total") != 1 {
		t.Error("the wrong delta is not counted")
	}
	if note := s.upstreamStatus().DeltaNote; !strings.Contains(note, "deltas are off until") {
		t.Errorf("the status has the note %q", note)
	}
	s.deltasAre(func(http.ResponseWriter, *http.Request) { t.Error("the sender is asked for a delta again") })
	s.update(3)
}

func TestAReceiverOpensOnlyOldLayersThatItNamed(t *testing.T) {
	faketime.Parallel(t)
	s := newDeltaCache(t)
	s.deltasAre(sending(t, s.pushVersion("secret/app", 7), deltatest.Layer(2)))
	if n := s.update(2); n < 1e6 || s.metric("skerry_delta_failures_total") != 1 {
		t.Errorf("a layer of another repository was used: %d bytes came", n)
	}
}

// An older Skerry and other registries announce no format, and a later Skerry announces another one.
func TestOnlyASenderOfTheSameFormatLearnsOldLayers(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "link: {monthlyBytes: 1G}")
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("old") {
			t.Errorf("asked for %s", r.URL)
		}
		if r.URL.Path == "/v2/" {
			w.Header().Set("Skerry-Deltas", "1000") // the first value counts
		}
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&answer)
	s := deltaCache{near, far, l}
	s.update(1)
	s.update(2)
}

// askDelta asks for a delta until the answer is final. It returns the old layer of the answer, or "" if the whole layer
// came.
func (n *node) askDelta(bearer, repo, format string, layer []byte, olds ...[]byte) string {
	n.t.Helper()
	names := make([]string, len(olds))
	for i, old := range olds {
		names[i] = digestOf(old)
	}
	for range 100 {
		got := n.doAs(bearer, http.MethodGet, blobPath(repo, layer)+"?deltas="+format+"&old="+strings.Join(names, ","), nil)
		if old := got.head.Get("Skerry-Delta-Old"); old != "" || got.body == string(layer) {
			return old
		}
		if got.status != http.StatusAccepted {
			return fmt.Sprint("status ", got.status)
		}
	}
	return "no response"
}

func TestADeltaNeedsBothLayersInTheRepository(t *testing.T) {
	faketime.Parallel(t)
	s := newDeltaCache(t)
	v1, v2, v3 := deltatest.Layer(1), s.pushVersion("secret/app", 2), s.pushVersion("secret/app", 3)
	s.pushVersion("secret/app", 1)
	s.pushVersion("mine/app", 2)
	owner := s.robot("owner", "system:image-puller on secret")
	mallory := s.robot("mallory", "system:image-puller on mine", "system:image-puller on plant")
	want := func(why, want, got string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: got %q, want %q", why, got, want)
		}
	}
	var all sync.WaitGroup
	for range 30 {
		all.Go(func() {
			want("both held", digestOf(v1), s.askDelta(owner, "secret/app", "1", v2, []byte("unknown"), v1))
		})
	}
	all.Wait()
	if made := s.metric("skerry_deltas_total", "result", "made"); made != 1 {
		t.Errorf("%v deltas were made for equal requests", made)
	}
	want("the other way round", digestOf(v2), s.askDelta(owner, "secret/app", "1", v1, v2))
	want("no right to pull", "status 403", s.askDelta(mallory, "secret/app", "1", v2, v1))
	s.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on secret")
	want("anonymous, not made yet", "", s.askDelta("", "secret/app", "1", v3, v1))
	want("anonymous, kept", digestOf(v1), s.askDelta("", "secret/app", "1", v2, v1))
	s.wantAs(http.StatusOK, owner, http.MethodGet, blobPath("secret/app", v2)+"?deltas=1&old=,x,sha256:../", nil)
	want("another format", "", s.askDelta(owner, "secret/app", "1000", v2, v1))
	want("old layer of another repository", "", s.askDelta(mallory, "mine/app", "1", v2, v1))
	want("the same, not made yet", "", s.askDelta(mallory, "mine/app", "1", v2, v3))

	// The cache only claims version 2, whose bytes are on this disk for another repository.
	s.centre.pushVersion("org/app", 2)
	s.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/2", "", nil)
	gone := http.HandlerFunc(http.NotFound)
	s.line.answer.Store(&gone)
	want("claimed old layer", "", s.askDelta(mallory, "plant/org/app", "1", v1, v2))
	if got := s.askDelta(mallory, "plant/org/app", "1", v2, v1); !strings.HasPrefix(got, "status") {
		t.Errorf("claimed new layer: got %q", got)
	}

	s.want(http.StatusAccepted, http.MethodDelete,
		"/v2/secret/app/manifests/"+layeredImage([]byte(`{"version":1}`), v1).Digest.String(), "", nil)
	s.want(http.StatusAccepted, http.MethodDelete, blobPath("secret/app", v1), "", nil)
	want("deleted old layer", "", s.askDelta(owner, "secret/app", "1", v2, v1))
}
