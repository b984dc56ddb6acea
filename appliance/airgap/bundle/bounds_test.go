package bundle_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/plain"
)

func writeFile(tb testing.TB, file, text string) {
	tb.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		tb.Fatal(err)
	}
}

func TestAnIndexOfEmptyEntriesIsNotDecoded(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, bundle.IndexName),
		`{"version":1,"partSize":1,"repositories":[`+strings.Repeat("{},", 1000)+`{}]}`)
	if _, err := bundle.Open(dir, nil); err == nil || !strings.Contains(err.Error(), "empty entries") {
		t.Errorf("opened: %v", err)
	}
}

func TestASignatureIsReadUpToALimit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "have.json")
	writeFile(t, file, `{"version":1}`)
	writeFile(t, file+".sig", strings.Repeat("A", 2<<20))
	if _, _, err := bundle.ReadHave(file, bundle.Keys{nil}); !errors.Is(err, plain.ErrLimit) {
		t.Errorf("read: %v", err)
	}
}

func TestOneIndexUnderManyNamesIsLimited(t *testing.T) {
	var entries []string
	for i := range 1000 {
		entries = append(entries,
			fmt.Sprintf(`{"mediaType":%q,"digest":%q}`, ocispec.MediaTypeImageManifest, digest.FromString(fmt.Sprint(i))))
	}
	index := []byte(`{"manifests":[` + strings.Join(entries, ",") + `]}`)
	d, reads := digest.FromBytes(index), 0
	read := func(asked digest.Digest) ([]byte, error) {
		if reads++; asked != d {
			return nil, fs.ErrNotExist
		}
		return index, nil
	}
	var all []bundle.Named
	for i := range 600 {
		all = append(all, bundle.Named{Repository: fmt.Sprint("r", i), Digest: d})
	}
	got, left := bundle.Arrange(all[:10], read)
	if len(got) != 10 || len(left) > 0 || reads != 1001 {
		t.Errorf("ten names: %d repositories, left %v, %d reads", len(got), left, reads)
	}
	got, left = bundle.Arrange(all, read)
	if len(got) > 0 || len(left) != 1 || !strings.Contains(left[0].Why, "500000") {
		t.Errorf("600 names: %d repositories, left %v", len(got), left)
	}
}

func TestNamesInALayerAreLimited(t *testing.T) {
	s := newSite(t)
	var many []string
	for i := range 5000 {
		many = append(many, fmt.Sprint(".wh.", strings.Repeat("a", 4000), i), "")
	}
	for tag, files := range map[string][]string{"long": {"etc/" + strings.Repeat("a/", 4000) + "a", ""}, "many": many} {
		s.put("a", tag, ocitest.NewImage("a", layer(t, files...)))
		err := s.creator().From.Files(t.Context(), "a:"+tag, nil, "/etc", func(string, io.Reader) error { return nil })
		if !errors.Is(err, plain.ErrLimit) {
			t.Errorf("%s: %v", tag, err)
		}
	}
}

// The files of a layer decide which images a bundle gets, so the layer must be the one that its digest names.
func TestFilesOfAForgedLayerAreRefused(t *testing.T) {
	s := newSite(t)
	sound, forged := layer(t, "etc/x", "good"), layer(t, "etc/x", "good")
	forged[4]++ // the time in the header of gzip
	built := ocitest.NewImage("a", sound)
	s.put("a", "1", built)
	s.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, built.Blobs[1].Digest.String()) {
			return false
		}
		_, _ = w.Write(forged)
		return true
	})
	for _, answer := range []error{nil, fs.SkipAll} {
		err := s.creator().From.Files(t.Context(), "a:1", nil, "/etc", func(string, io.Reader) error { return answer })
		if err == nil || !strings.Contains(err.Error(), "do not match") {
			t.Errorf("the reader answers %v: got %v, want an error about the digest", answer, err)
		}
	}
}

// If a bundle opens, each of its blobs can be read to its end.
func FuzzIndex(f *testing.F) {
	d := digest.FromString("{}").String()
	f.Add(`{"version":1,"partSize":2,"parts":[{"name":"part-0001.tar","size":2},{"name":"part-0002.tar","size":2}],` +
		`"blobs":[{"digest":"` + d + `","size":2,"offset":1}],` +
		`"repositories":[{"name":"a","manifests":[{"digest":"` + d + `","tags":["1"]}]}]}`)
	f.Add(`{"version":1,"partSize":1,"blobs":[{"digest":"` + d + `","offset":9223372036854775807}]}`)
	f.Fuzz(func(t *testing.T, index string) {
		dir := t.TempDir()
		for name, text := range map[string]string{bundle.IndexName: index, "part-0001.tar": " {", "part-0002.tar": "} "} {
			writeFile(t, filepath.Join(dir, name), text)
		}
		_, _, _ = bundle.ReadHave(filepath.Join(dir, bundle.IndexName), nil)
		b, err := bundle.Open(dir, nil)
		if err != nil {
			return
		}
		b.Index.Names()
		for _, blob := range b.Blobs() {
			_, _ = b.Document(blob.Digest)
			r, _ := b.Open(blob) // never fails
			text, err := io.ReadAll(r)
			if err = errors.Join(err, r.Close()); err != nil || int64(len(text)) != blob.Size {
				t.Errorf("%+v: %d bytes, %v", blob, len(text), err)
			}
		}
	})
}
