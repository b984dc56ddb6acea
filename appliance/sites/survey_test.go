package sites_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// storeSome stores an index, and those of its entries whose positions are in stored.
func storeSome(t *testing.T, index ocitest.Image, stored []int) *meta.DB {
	t.Helper()
	db := metatest.Open(t)
	put := func(i ocitest.Image) {
		m := meta.PutManifest{Repo: "app", Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload}
		for _, b := range i.Blobs {
			m.Blobs = append(m.Blobs, b.Digest)
			if err := db.LinkBlob(t.Context(), "app", b.Digest, b.Size, "ann"); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.PutManifest(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}

	put(index)
	for _, n := range stored {
		put(index.Entries[n])
	}
	return db.DB
}

func TestASiteDemandsOnlyTheVariantsThatItNames(t *testing.T) {
	index := func(architectures string) ocitest.Image { return ocitest.NewIndexFor("app", architectures) }
	shared := ocitest.NewImage("shared")
	twice := ocitest.Index(ocitest.NewImage("app").On("amd64/v3"), shared.On("arm"), shared.On("arm/v6"))
	hasBlob := func(context.Context, digest.Digest) (bool, error) { return true, nil }

	for name, c := range map[string]struct {
		index       ocitest.Image
		stored      []int
		lacks, note string
	}{
		"complete":              {index("amd64/v3 amd64 arm/v6"), []int{0, 1, 2}, "", ""},
		"no plain entry":        {index("amd64/v3 amd64"), []int{0}, "", "linux/amd64 of app:1: machines may pull it"},
		"no lower variant":      {index("amd64/v3 arm/v6"), []int{0}, "", "linux/arm/v6 of app:1: machines may pull it"},
		"a needless variant":    {index("arm/v7 arm/v6"), []int{0}, "", ""},
		"no named variant":      {index("amd64/v3 amd64"), []int{1}, "linux/amd64/v3", ""},
		"no image at all":       {index("arm/v6 arm64"), nil, "linux/arm/v6", ""},
		"an image with 2 names": {twice, []int{0}, "", "machines may pull it"},
	} {
		i := sites.Image{Repository: "app", Tag: "1", Digest: c.index.Digest}
		s, err := i.Survey(t.Context(), storeSome(t, c.index, c.stored), hasBlob, []string{"linux/arm/v7", "linux/amd64/v3"})
		if err != nil {
			t.Fatal(err)
		}

		notes := s.Notes(i.String())
		isNoted := slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, c.note) })
		if s.Lacks != c.lacks || isNoted != (c.note != "") {
			t.Errorf("%s: the site lacks %q with the notes %q, want %q and %q", name, s.Lacks, notes, c.lacks, c.note)
		}
	}
}
