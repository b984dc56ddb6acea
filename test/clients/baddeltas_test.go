//go:build clients

package clients

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

var badDeltas = flag.Int("bad-deltas", 0, "how many bad deltas are sent; 0 means one of each kind")

// A forgery has what a mock sender needs for its answer to a request for a delta.
type forgery struct {
	t           *testing.T
	random      *rand.Rand // safe, because the requests for one delta follow each other
	old, secret []byte     // the receiver has both, the second one in another repository
	layer       []byte     // the wanted layer
	near        []byte     // a delta from old to a layer that differs from the wanted one only in its head
}

// deltaOf returns the delta between two layers.
func deltaOf(t *testing.T, old, layer []byte) []byte {
	section := func(b []byte) *io.SectionReader { return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))) }
	var d bytes.Buffer
	if err := delta.Make(&d, section(old), section(layer)); err != nil {
		t.Error(err)
	}
	return d.Bytes()
}

// announce sets the headers with which a sender would send d.
func (f forgery) announce(w http.ResponseWriter, d []byte) http.Header {
	w.Header().Set("Skerry-Delta-Old", digest.FromBytes(f.old).String())
	w.Header().Set("Etag", `"`+digest.FromBytes(d).String()+`"`)
	w.Header().Set("Content-Length", strconv.Itoa(len(d)))
	return w.Header()
}

// send sends d with the right headers, except for those in pairs of names and values.
func (f forgery) send(w http.ResponseWriter, d []byte, pairs ...string) {
	head := f.announce(w, d)
	for pair := range slices.Chunk(pairs, 2) {
		if head.Set(pair[0], pair[1]); pair[1] == "" {
			head.Del(pair[0])
		}
	}
	_, _ = w.Write(d)
	_ = http.NewResponseController(w).Flush() // otherwise the server may add the length
}

// changed returns the near delta with up to n other bytes in one place.
func (f forgery) changed(n int) []byte {
	d := bytes.Clone(f.near)
	for at, left := f.random.IntN(len(d)), 1+f.random.IntN(n); at < len(d) && left > 0; at, left = at+1, left-1 {
		d[at] ^= byte(1 + f.random.IntN(255))
	}
	return d
}

func (f forgery) oneOf(all ...string) string { return all[f.random.IntN(len(all))] }

// A lie is a kind of bad answer.
type lie struct {
	name   string
	answer func(f forgery, w http.ResponseWriter)
}

// headBytes is the length of a delta before its first frame.
const headBytes = len("skd"+delta.Format) + 1

// badBodies are deltas with the right headers, so the receiver must apply them.
func badBodies() []lie {
	body := func(name string, d func(forgery) []byte) lie {
		return lie{name, func(f forgery, w http.ResponseWriter) { f.send(w, d(f)) }}
	}
	return []lie{
		body("another layer of the same size", func(f forgery) []byte { return f.near }),
		body("one wrong byte", func(f forgery) []byte { return f.changed(1) }),
		body("many wrong bytes", func(f forgery) []byte { return f.changed(200) }),
		body("too short", func(f forgery) []byte { return f.near[:1+f.random.IntN(len(f.near)-1)] }),
		body("a part twice", func(f forgery) []byte {
			at := 1 + f.random.IntN(len(f.near)-1)
			return slices.Concat(f.near[:at], f.near[f.random.IntN(at):])
		}),
		body("random frames", func(f forgery) []byte {
			return slices.Concat(f.near[:headBytes], deltatest.Random(byte(f.random.Uint32()), 1+f.random.IntN(400_000)))
		}),
		body("a huge number", func(f forgery) []byte {
			at := headBytes + f.random.IntN(20)
			return slices.Concat(f.near[:at], binary.AppendUvarint(nil, 1<<(20+f.random.IntN(44))-1), f.near[at+1:])
		}),
		body("frames without end", func(f forgery) []byte { // the first byte of a frame says whether it is the last one
			frame := slices.Concat([]byte{0}, f.near[headBytes+1:])
			return slices.Concat(f.near[:headBytes], bytes.Repeat(frame, 400_000/len(frame)))
		}),
		body("a longer layer", func(f forgery) []byte { return deltaOf(f.t, f.old, slices.Concat(f.layer, f.old)) }),
	}
}

// badAnswers break the protocol.
func badAnswers() []lie {
	const old = "Skerry-Delta-Old"
	return []lie{
		{"the right delta from a layer of another repository", func(f forgery, w http.ResponseWriter) {
			f.send(w, deltaOf(f.t, f.secret, f.layer), old, digest.FromBytes(f.secret).String())
		}},
		{"an old layer that was not named", func(f forgery, w http.ResponseWriter) {
			named := digest.FromBytes(f.old).String()
			f.send(w, f.near, old, f.oneOf(digest.FromBytes(f.layer).String(), "sha256:../../admin-password", "x",
				strings.ToUpper(named), named+","+named, strings.Repeat("a", 10_000)))
		}},
		{"a delta as the layer", func(f forgery, w http.ResponseWriter) { f.send(w, f.near, old, "") }},
		{"damaged on the way", func(f forgery, w http.ResponseWriter) {
			f.send(w, f.changed(10), "Etag", `"`+digest.FromBytes(f.near).String()+`"`)
		}},
		{"no digest", func(f forgery, w http.ResponseWriter) {
			f.send(w, f.changed(10), "Etag", f.oneOf("", `"md5:1"`, `W/"`))
		}},
		{"no length", func(f forgery, w http.ResponseWriter) { f.send(w, f.near, "Content-Length", "") }},
		{"empty or huge", func(f forgery, w http.ResponseWriter) {
			f.send(w, nil, "Content-Length", f.oneOf("0", strconv.Itoa(len(f.layer)), "9000000000000000000"))
		}},
		{"another delta after each cut", func(f forgery, w http.ResponseWriter) {
			d := f.changed(10)
			f.announce(w, d)
			_, _ = w.Write(d[:len(d)/2])
		}},
		{"always cut", func(f forgery, w http.ResponseWriter) {
			f.announce(w, f.near)
			_, _ = w.Write(f.near[:len(f.near)/2])
		}},
		{"refused", func(f forgery, w http.ResponseWriter) {
			status, _ := strconv.Atoi(f.oneOf("204", "304", "400", "403", "404", "414", "416"))
			w.WriteHeader(status)
		}},
		{"a server error", func(f forgery, w http.ResponseWriter) {
			status, _ := strconv.Atoi(f.oneOf("500", "502", "504"))
			w.WriteHeader(status)
		}},
		{"no response", func(forgery, http.ResponseWriter) { panic(http.ErrAbortHandler) }},
	}
}

// A mockSender is a registry with the tags 1 and 2 in each repository. It has an address of its own, because a receiver
// asks a sender for no deltas after a wrong one.
type mockSender struct {
	lie
	forgery
	name, addr    string // name is that of its Upstream object
	number        uint32
	deltas, whole atomic.Int64 // how often the wanted layer was asked for
}

// wanted returns a layer that only this sender has.
func (m *mockSender) wanted() []byte {
	layer := bytes.Clone(m.layer)
	binary.LittleEndian.PutUint32(layer[4:], 1+m.number) // the time in the head of gzip
	return layer
}

func (m *mockSender) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f, last := m.forgery, path.Base(r.URL.Path)
	f.layer = m.wanted()
	w.Header().Set("Skerry-Deltas", delta.Format)
	if r.URL.Query().Has("deltas") {
		m.deltas.Add(1)
		m.answer(f, w)
		return
	}
	for i, layer := range [][]byte{f.old, f.layer} {
		config, d := fmt.Appendf(nil, `{"version":%d}`, i), digest.FromBytes(layer)
		image := ocitest.New(ocitest.Config(config), ocitest.NewBlob(ocispec.MediaTypeImageLayerGzip, layer))
		body := map[string][]byte{
			strconv.Itoa(1 + i): image.Payload, image.Digest.String(): image.Payload,
			image.Blobs[0].Digest.String(): config, d.String(): layer,
		}[last]
		if body == nil {
			continue
		}
		if i == 1 && last == d.String() && r.Method == http.MethodGet {
			m.whole.Add(1)
		}
		w.Header().Set("Content-Type", image.MediaType)
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(body).String())
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body)
		return
	}
	if r.URL.Path != "/v2/" {
		http.NotFound(w, r)
	}
}

// update pulls both versions through a cache, each by two clients at once. No client asks twice.
func (m *mockSender) update(t *testing.T, cache *box) {
	for i, layer := range [][]byte{m.old, m.wanted()} {
		repo := "/v2/" + m.name + "/team/app"
		blob := repo + "/blobs/" + digest.FromBytes(layer).String()
		get(t, cache.Server, fmt.Sprint(repo, "/manifests/", 1+i))
		var clients sync.WaitGroup
		for span, want := range map[string][]byte{"": layer, "bytes=2-99": layer[2:100]} {
			clients.Go(func() {
				status, _, got, err := cache.TryDo(http.MethodGet, blob, http.Header{"Range": {span}}, nil)
				if err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s, %s: status %d, %d bytes, %v: %.200q", m.name, m.lie.name, status, len(got), err, got)
				}
			})
		}
		if clients.Wait(); !t.Failed() {
			recorded(t, cache.Server, blob)
		}
	}
}

// mockSenders starts a sender for each lie, and makes the cache know only these. They end with the test, so that no
// later sender gets the same port.
func mockSenders(t *testing.T, cache *box, f forgery, first int, lies []lie) (all []*mockSender) {
	var objects, addresses []string
	for i, l := range lies {
		n := first + i
		f.random = rand.New(rand.NewPCG(1, uint64(n)))
		m := &mockSender{lie: l, forgery: f, name: fmt.Sprint("sender", n), number: uint32(n)}
		server := httptest.NewServer(m)
		t.Cleanup(server.Close)
		m.addr = server.Listener.Addr().String()
		all, addresses = append(all, m), append(addresses, strconv.Quote(m.addr))
		objects = append(objects, fmt.Sprintf("{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: %s}, "+
			"spec: {registry: %q, link: {monthlyBytes: 1G}}}", m.name, m.addr))
	}
	objects = append(objects, "{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster}, "+
		"spec: {registrySources: {insecureRegistries: ["+strings.Join(addresses, ",")+"]}}}")
	site{box: cache}.apply("---\n" + strings.Join(objects, "\n---\n") + "\n")
	return all
}

// TestEachLayerComesWholeAfterABadDelta has senders answer with damaged and hostile deltas. The flag -bad-deltas
// repeats them with other random bytes.
func TestEachLayerComesWholeAfterABadDelta(t *testing.T) {
	t.Parallel()
	cache := newBox(t)
	f := forgery{t: t, old: deltatest.Layer(1), secret: deltatest.Layer(7), layer: deltatest.Layer(2)}
	f.near = deltaOf(t, f.old, f.layer)
	if err := cache.Push("secret/app", "1", f.secret); err != nil {
		t.Fatal(err)
	}
	kinds, next := append(badBodies(), badAnswers()...), 0
	lies := slices.Repeat(kinds, 1+*badDeltas/len(kinds))[:max(len(kinds), *badDeltas)]
	crash := regexp.MustCompile(`.*(panic|delta has failed|of CPU time|of memory).*`) // also of the child process
	for some := range slices.Chunk(lies, 2*len(kinds)) {
		var all sync.WaitGroup
		for _, m := range mockSenders(t, cache, f, next, some) {
			all.Go(func() {
				if m.update(t, cache); m.deltas.Load() == 0 || m.whole.Load() != 1 {
					t.Errorf("%s, %s: %d requests for a delta, %d for the layer",
						m.name, m.lie.name, m.deltas.Load(), m.whole.Load())
				}
			})
		}
		all.Wait()
		if crash.MatchString(cache.Log()) {
			t.Error(crash.FindString(cache.Log()))
		}
		if next += len(some); t.Failed() {
			return
		}
	}
	truth := lie{"the truth", func(f forgery, w http.ResponseWriter) { f.send(w, deltaOf(t, f.old, f.layer)) }}
	m := mockSenders(t, cache, f, next, []lie{truth})[0]
	if m.update(t, cache); m.whole.Load() > 0 {
		t.Error("the right delta of a mock sender is refused, too")
	}
	cache.Must("check", "--data", cache.Options.Data)
}
