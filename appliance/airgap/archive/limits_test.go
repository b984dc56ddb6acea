package archive_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/archive"
)

// tarOf returns a tar archive. files alternates names and contents.
func tarOf(tb testing.TB, files ...string) []byte {
	tb.Helper()
	var b bytes.Buffer
	size := 0
	for _, text := range files {
		size += len(text) + 1024
	}
	b.Grow(size) // at once, because some archives are large
	w := tar.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		err := w.WriteHeader(&tar.Header{Name: files[i], Size: int64(len(files[i+1]))})
		if _, more := io.WriteString(w, files[i+1]); err != nil || more != nil {
			tb.Fatal(err, more)
		}
	}
	if err := w.Close(); err != nil {
		tb.Fatal(err)
	}
	return b.Bytes()
}

func gzipped(tb testing.TB, text []byte) []byte {
	tb.Helper()
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid
	if _, err := z.Write(text); err != nil || z.Close() != nil {
		tb.Fatal(err)
	}
	return b.Bytes()
}

// complaints opens a file or a directory, reads the manifests, and returns all errors that a load would report.
func complaints(path string) string {
	a, err := archive.Open(path)
	if err != nil {
		return err.Error()
	}
	for _, r := range a.Repositories() {
		for _, m := range r.Manifests {
			_, failed := a.Document(m.Digest)
			err = errors.Join(err, failed)
		}
	}
	return fmt.Sprint(a.Flaws(), err, a.Close())
}

func repeated(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func TestASmallArchiveDoesNotBecomeLarge(t *testing.T) {
	var documents, names []string
	spaces := "{" + strings.Repeat(" ", 4<<20-2) + "}"
	for i := range 16 {
		documents = append(documents, fmt.Sprint(i, ".json"), spaces)
	}
	for i := range 60 {
		names = append(names, strings.Repeat("n", 1_000_000)+fmt.Sprint(i), "")
	}
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"documents":      {documents, "names and manifests"},
		"names":          {names, "names and manifests"},
		"layout":         {[]string{"index.json", `{"manifests":` + repeated("{}", 900_000) + "}"}, "100000 images"},
		"docker-archive": {[]string{"manifest.json", repeated("null", 900_000)}, "100000 images"},
		"tags":           {[]string{"manifest.json", `[{"RepoTags":` + repeated(`""`, 2_000_000) + "}]"}, "1000000 fields"},
		"repetitions":    {[]string{"manifest.json", repeated(`{"Config":"c"}`, 20), "c", spaces}, "over and over"},
		"a configuration": {
			[]string{"manifest.json", `[{"Config":"c"}]`, "c", `{"history":` + repeated("{}", 1_000_000) + "}"}, "200000",
		},
	} {
		file := filepath.Join(t.TempDir(), "images.tgz")
		write(t, filepath.Dir(file), "images.tgz", string(gzipped(t, tarOf(t, c.files...))))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := complaints(file)
		runtime.ReadMemStats(&after)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %.300s, want a limit with %q", name, got, c.want)
		}
		if took := after.TotalAlloc - before.TotalAlloc; name != "names" && took > 64<<20 { // tar copies each name often
			t.Errorf("%s took %d MiB", name, took>>20)
		}
	}
}

// The archive has a file with a hole of a petabyte, in the format of GNU tar.
func TestHolesInAFileAreNotRead(t *testing.T) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := w.WriteHeader(&tar.Header{Name: "layer.gz", Size: 2, PAXRecords: map[string]string{ // Go writes no GNU.sparse
		"XXX.sparse.size": fmt.Sprint(1 << 50), "XXX.sparse.numblocks": "1", "XXX.sparse.map": "0,2",
	}})
	if _, more := io.WriteString(w, "\x1f\x8b"); errors.Join(err, more, w.Close()) != nil {
		t.Fatal(err, more)
	}
	dir := t.TempDir()
	write(t, dir, "a.tgz", string(gzipped(t, bytes.ReplaceAll(b.Bytes(), []byte("XXX."), []byte("GNU.")))))
	if got := complaints(filepath.Join(dir, "a.tgz")); !strings.Contains(got, "no images in a known format") {
		t.Error(got)
	}
}

// The one page of this database has 200 rows in the same 300 bytes.
func TestRowsOfADatabaseDoNotShareTheirBytes(t *testing.T) {
	db := make([]byte, 1024)
	copy(db, "SQLite format 3\x00\x04\x00")
	db[59], db[100], db[104] = 1, 13, 200
	for i := range 200 {
		binary.BigEndian.PutUint16(db[108+2*i:], 600)
	}
	copy(db[600:], "\x82\x2c\x01\x01") // the size, the ID, and a header without values
	dir := t.TempDir()
	write(t, dir, "quay.db", string(db))
	if got := complaints(dir); !strings.Contains(got, "the database is corrupt") {
		t.Error(got)
	}
}

// For any archive, each format must terminate with images or with an error.
func FuzzArchive(f *testing.F) {
	const config = `{"rootfs":{"diff_ids":[]}}`
	image := fmt.Sprintf(`{"config":{"digest":%q,"size":%d}}`, digest.FromString(config), len(config))
	d := digest.FromString(image)
	for _, files := range [][]string{
		{"manifest.json", `[{"Config":"c","RepoTags":["a:1"]},{"Config":"c","Layers":["l"]}]`, "c", config},
		{"index.json", fmt.Sprintf(`{"manifests":[{"digest":%q}]}`, d), "blobs/sha256/" + d.Encoded(), image},
		{"a/version", "Directory Transport Version: 1.1", "a/manifest.json", image},
		{"v2/a/manifests/1", image},
		{
			"repositories/a/_manifests/tags/1/current/link", d.String(),
			"blobs/sha256/" + d.Encoded()[:2] + "/" + d.Encoded() + "/data", image,
		},
	} {
		f.Add("images.tar", tarOf(f, files...))
		f.Add("images.tar.000", gzipped(f, tarOf(f, files...)))
	}
	f.Fuzz(func(t *testing.T, name string, text []byte) {
		file := filepath.Join(t.TempDir(), "x"+strings.ReplaceAll(name, "/", ""))
		if os.WriteFile(file, text, 0o600) != nil {
			return // no file can have this name
		}
		if got := complaints(file); len(got) > 1<<20 {
			t.Errorf("%d bytes of complaints", len(got))
		}
	})
}

// The lists of images are fuzzed alone, because few changes of an archive keep its checksums.
func FuzzLists(f *testing.F) {
	d := digest.FromString("{}")
	f.Add(`[{"Config":"c","RepoTags":["a:1","<none>"],"Layers":["c"]}]`, `{"rootfs":{"diff_ids":["`+d.String()+`"]}}`)
	const notes = `{"kind":"a/sigs","io.containerd.image.name":"a"}`
	f.Add(`{"manifests":[{"digest":"`+d.String()+`","annotations":`+notes+`}]}`, "{}")
	f.Fuzz(func(t *testing.T, list, other string) {
		for _, name := range []string{"manifest.json", "index.json"} {
			dir := t.TempDir()
			write(t, dir, name, list)
			write(t, dir, "c", other)
			write(t, dir, "blobs/sha256/"+d.Encoded(), other)
			if got := complaints(dir); len(got) > 1<<20 {
				t.Errorf("%d bytes of complaints", len(got))
			}
		}
	})
}

// The input replaces a part of a real database, because a whole one is too large to be fuzzed.
func FuzzDatabase(f *testing.F) {
	whole, err := os.ReadFile("testdata/quay.db")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(uint16(0), []byte{})
	f.Add(uint16(16), []byte{0, 1})
	f.Add(uint16(103), []byte{0xff, 0xff})
	// The namespace of a repository, which is a key of a map, becomes a blob.
	f.Add(uint16(bytes.Index(whole, []byte("\t/\topenshift/release"))), []byte{12})
	f.Fuzz(func(t *testing.T, at uint16, part []byte) {
		db := bytes.Clone(whole)
		copy(db[int(at)%len(db):], part)
		dir := t.TempDir()
		write(t, dir, "quay.db", string(db))
		if got := complaints(dir); len(got) > 1<<20 {
			t.Errorf("%d bytes of complaints", len(got))
		}
	})
}
