package layer_test

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/plain"
)

// The rules of merging are tested together with all callers, in scans/inventory/stacks_test.go.

type entries = []ocitest.File

// An image has one layer, and counts how often it is opened.
type image struct {
	blob   []byte
	opened int
	forged int // the number of the opening at which "good" becomes "evil"
}

func (i *image) open(ocispec.Descriptor) (io.ReadCloser, error) {
	i.opened++
	blob := i.blob
	if i.opened == i.forged {
		blob = bytes.ReplaceAll(blob, []byte("good"), []byte("evil"))
	}
	return io.NopCloser(bytes.NewReader(blob)), nil
}

func (i *image) walk(each func(string, io.Reader) error) error {
	return layer.Files([]ocispec.Descriptor{{Digest: digest.FromBytes(i.blob)}}, i.open, "d", each)
}

func readFile(_ string, r io.Reader) error {
	_, err := io.CopyN(io.Discard, r, 1<<20)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func TestLinksCostFewReads(t *testing.T) {
	var all entries
	for n := range 100 {
		all = slices.Insert(all, 0, ocitest.Text(fmt.Sprint(n), "good"))
		all = append(all, ocitest.File{Name: fmt.Sprint("d/", n), HardLink: fmt.Sprint(n)})
	}
	for want, each := range map[int]func(string, io.Reader) error{
		1: func(string, io.Reader) error { return nil },
		4: readFile,
	} {
		i := image{blob: ocitest.Tar(t, all...)}
		if err := i.walk(each); err != nil || i.opened != want {
			t.Errorf("%d reads, want %d: %v", i.opened, want, err)
		}
	}
}

func TestEachReadOfALayerIsVerified(t *testing.T) {
	all := entries{{Name: "x", Content: "good"}, {Name: "d/a", HardLink: "x"}, {Name: "d/b", Symlink: "a"}}
	for n := 1; n <= 4; n++ {
		i := image{blob: ocitest.Tar(t, all...), forged: n}
		err := i.walk(func(name string, r io.Reader) error {
			_ = readFile(name, r) // even if the caller drops the error
			return layer.ErrLastLayer
		})
		if err == nil || !strings.Contains(err.Error(), "do not match") {
			t.Errorf("read %d is forged: %v", n, err)
		}
	}
}

func TestInvalidLayersAreErrors(t *testing.T) {
	long := strings.Repeat("a", 3000)
	manyLinks := entries{{Name: "x"}}
	for n := range 65 {
		manyLinks = append(manyLinks, ocitest.File{Name: fmt.Sprint("d/", n), HardLink: "x"})
	}
	for n, c := range []struct {
		want string
		all  entries
	}{
		{"does not lead to a regular file", entries{{Name: "d/a", HardLink: "gone"}}},
		{"does not lead to a regular file", entries{{Name: "d/a", Symlink: "gone"}}},
		{"replaces another entry", entries{{Name: "d/a"}, {Name: "./d/a"}}},
		{"replaces another entry", entries{{Name: "d/a"}, {Name: "d"}}},
		{"replaces another entry", entries{{Name: "d/a"}, {Name: "d/a/b"}}},
		{"too many levels", entries{{Name: "a", Symlink: "a"}, {Name: "a/b"}}},
		{"a path is over the limit", entries{{Name: long + long}}},
		{"a path is over the limit", entries{{Name: "a", Symlink: long + long}}},
		{"a path is over the limit", entries{{Name: "a", Symlink: long}, {Name: "a/" + long}}},
		{"without a file name", slices.Repeat(entries{{Name: "./"}}, 10_001)},
		{"limit of 64 reads", manyLinks},
	} {
		i := image{blob: ocitest.Tar(t, c.all...)}
		if err := i.walk(readFile); err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("case %d: %v, want %q", n, err, c.want)
		}
	}
}

func TestTheMemoryForLinksIsLimited(t *testing.T) {
	blob := ocitest.Tar(t, entries{{Name: "a/b/c/d/e", Symlink: "x"}, {Name: "b", Symlink: "x"}}...)
	var last error
	for _, err := range layer.Entries(bytes.NewReader(blob), layer.Options{LinkBytesMax: 1000}) {
		last = err
	}
	if !errors.Is(last, plain.ErrLimit) {
		t.Errorf("got %v, want a limit", last)
	}
}

func TestManyLinksAreALimitOnlyForAPathThroughThem(t *testing.T) {
	var links entries
	for name := range strings.FieldsSeq("a b c d e f g h") {
		links = append(links, ocitest.File{Name: name, Symlink: "x"})
	}
	for want, more := range map[string]entries{
		"x/early":  {{Name: "a/early"}},
		"h/listed": {{Name: "h/"}, {Name: "h/listed"}},
		`"h/late" leads through one of too many symbolic links`: {{Name: "h/late"}},
		`"i/hard" leads through one of too many symbolic links`: {{Name: "i", HardLink: "h"}, {Name: "i/hard"}},
	} {
		got, blob := "", ocitest.Tar(t, append(links, more...)...)
		for e, err := range layer.Entries(bytes.NewReader(blob), layer.Options{LinkBytesMax: 1000, ManyLinks: true}) {
			if got = e.Name; errors.Is(err, plain.ErrLimit) {
				got = err.Error()
			}
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheStoredFormOfAMaskIsFrozen(t *testing.T) {
	var want layer.Mask
	for name, flag := range map[string]uint64{"": 0, "a": 0, "a/b": 1, "a/c": 0} {
		hash := fnv.New64a()
		_, _ = hash.Write([]byte(name)) // never fails
		want = append(want, hash.Sum64()&^1|flag)
	}
	slices.Sort(want)
	var b layer.MaskBuilder
	size := b.Add(layer.File, "a/b") + b.Add(layer.Dir, "a/c")
	if got := b.Mask(); !slices.Equal(got, want) || size != 32 {
		t.Errorf("%x in %d bytes, want %x", got, size, want)
	}
}

// Files gives each name once, and only clean names below its directory.
func FuzzFiles(f *testing.F) {
	f.Add(ocitest.Tar(f, entries{{Name: "a", Symlink: "d"}, {Name: "a/b"}, {Name: "d/c", HardLink: "a/b"}}...))
	f.Add(ocitest.Tar(f, entries{{Name: "d", Symlink: "/"}, {Name: "../b"}, {Name: "a/.wh..wh..opq"}}...))
	f.Fuzz(func(t *testing.T, blob []byte) {
		seen := map[string]bool{}
		i := image{blob: blob}
		_ = i.walk(func(name string, r io.Reader) error {
			if seen[name] || name != layer.Clean(name) || !strings.HasPrefix(name, "d/") {
				t.Errorf("unexpected name %q", name)
			}
			seen[name] = true
			return readFile(name, r)
		})
	})
}
