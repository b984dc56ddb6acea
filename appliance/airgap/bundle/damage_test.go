package bundle_test

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A worn is a source that lacks the blobs in lost, and has wrong bytes for the blobs in bent.
type worn struct {
	*bundle.Bundle
	lost, bent []digest.Digest
}

func (w worn) Blobs() []bundle.Blob {
	return slices.DeleteFunc(slices.Clone(w.Bundle.Blobs()), func(b bundle.Blob) bool {
		return slices.Contains(w.lost, b.Digest)
	})
}

func (w worn) Open(b bundle.Blob) (io.ReadCloser, error) {
	if slices.Contains(w.bent, b.Digest) {
		return io.NopCloser(bytes.NewReader(make([]byte, b.Size))), nil
	}
	return w.Bundle.Open(b)
}

func (w worn) Document(d digest.Digest) ([]byte, error) {
	if slices.Contains(w.lost, d) {
		return nil, io.ErrUnexpectedEOF
	}
	return w.Bundle.Document(d)
}

// list pushes an index for two architectures.
func (s *site) list(repository, tag string, one, two image) {
	s.t.Helper()
	s.put(repository, tag, ocitest.Index(one.entry().On("amd64"), two.entry().On("arm64")))
}

func namesIn(all []bundle.Refusal) (names []string) {
	for _, r := range all {
		names = append(names, r.Name)
	}
	return names
}

// A load reports the damaged images, and still loads the others.
func TestDamagedImagesStayOutAlone(t *testing.T) {
	near, far := newSite(t), newSite(t)
	good := near.push("good", "1", 1, nil, 1000, 2000)
	lost := near.push("lost", "1", 2, nil, 1000)
	bent := near.push("bent", "1", 3, nil, 20*mib, 1000)
	beside := near.push("bent", "2", 4, nil, 3000)
	gone := near.push("gone", "1", 5, nil, 1000)
	half := near.push("half", "", 6, nil, 1000)
	near.list("half", "1", half, near.push("half", "", 7, nil, 1001))
	none := near.push("none", "", 8, nil, 1000)
	near.list("none", "1", none, none)
	signed := near.push("bent", "sha256-"+bent.Digest.Encoded()+".sig", 9, nil, 100)
	dir, _ := create(t, near, request("good:1", "lost:1", "bent:1", "bent:2", "gone:1", "half:1", "none:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	from := worn{
		b,
		[]digest.Digest{lost.blobs[0].Digest, gone.Digest, none.blobs[0].Digest},
		[]digest.Digest{bent.blobs[0].Digest, half.blobs[0].Digest},
	}
	if d, err := (bundle.Loader{To: far.target()}).Diff(t.Context(), from); err != nil ||
		!slices.Contains(namesIn(d.Damaged), "lost:1") || slices.Contains(namesIn(d.Damaged), "good:1") {
		t.Errorf("the comparison names %v %v", d.Damaged, err)
	}
	r, err := bundle.Loader{To: far.target()}.Load(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"lost:1": lost.blobs[0].Digest.String() + " is missing",
		"bent:1": bent.blobs[0].Digest.String() + " does not match its digest",
		"gone:1": "unexpected EOF",
		"half:1": "it comes without linux/amd64: blob " + half.blobs[0].Digest.String(),
		"none:1": "linux/amd64: blob " + none.blobs[0].Digest.String() + " is missing",
	}
	for _, d := range r.Damaged {
		if want[d.Name] == "" || !strings.Contains(d.Why, want[d.Name]) {
			t.Errorf("%s: %s, want %q", d.Name, d.Why, want[d.Name])
		}
		delete(want, d.Name)
	}
	if len(want) > 0 {
		t.Errorf("nobody is told of %v", want)
	}
	far.holds("good", "1", good)
	far.holds("bent", "2", beside)
	far.do(http.MethodHead, "/v2/half/manifests/1", "", http.StatusOK)
	for _, what := range []string{
		"lost/manifests/1", "bent/manifests/1", "gone/manifests/1", "none/manifests/1",
		"bent/manifests/" + signed.Digest.String(), "half/manifests/" + half.Digest.String(),
	} {
		far.do(http.MethodHead, "/v2/"+what, "", http.StatusNotFound)
	}
	if again := load(t, dir, far); len(again.Damaged) > 0 {
		t.Errorf("the whole bundle is damaged, too: %v", again.Damaged)
	}
	far.holds("bent", "1", bent)
}

// An invalid repository name or tag does not keep other images from being loaded.
func TestNamesThatCannotBe(t *testing.T) {
	near, far := newSite(t), newSite(t)
	i := near.push("good", "1", 1, nil, 1000)
	dir, _ := create(t, near, request("good:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	all := b.Index.Repositories
	one := all[0].Manifests[0]
	one.Tags = []string{"1", "a b", "1+2"}
	b.Index.Repositories = []bundle.Repository{
		{Name: "Team/App", Manifests: all[0].Manifests},
		{Name: "../x", Manifests: all[0].Manifests},
		{Name: "good", Manifests: []bundle.Manifest{one}},
	}
	r, err := bundle.Loader{To: far.target()}.Load(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, d := range r.Damaged {
		names = append(names, d.Name)
	}
	if want := []string{"Team/App:1", "../x:1", "good:a b", "good:1+2"}; !slices.Equal(names, want) {
		t.Errorf("damaged are %q, want %q", names, want)
	}
	far.holds("good", "1", i)
}
