package newest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestSeriesAscend(t *testing.T) {
	for want, tags := range map[string]string{
		"build-*":   "build-2 build-009 build-10 build-999999",
		"numbers":   "9 10",
		"app.*":     "app.9 app.10",
		"release-*": "release-1.9 release-1.10 release-1.10.1 release-10.0",
		versions:    "v1 1.0.1 1.9 v1.10.0-alpha 1.10.0-rc9 1.10.0-rc10 1.10.0 1.10.0_9 1.10.0_10 v9 10.0",
		"":          "latest a. 1234567 main-abcdef1 ABCDEF1 1.0.0-gabcdef1 nightly-20260102",
	} {
		lower := ""
		for tag := range strings.FieldsSeq(tags) {
			series, key := seriesOf(tag)
			if series != want || series != "" && key <= lower {
				t.Errorf("%s has the series %q and the key %q; want %q and more than %q", tag, series, key, want, lower)
			}
			lower = key
		}
	}
}

// Each list has the last written tag first. "+" marks a pushed tag, "@" gives a build day, and "?" is an unordered tag.
func TestOrder(t *testing.T) {
	for written, want := range map[string]string{
		"+b-1 +b-3 +b-2":           "b-1 b-3 b-2",
		"b-9 b-8 b-11 b-10":        "b-11 b-10 b-9 b-8",
		"b-1 +b-13 b-12":           "b-13 b-12 b-1",
		"+b-1 b-9 b-12":            "b-1 b-12 b-9",
		"b-1 +fix b-12":            "fix b-12 b-1",
		"b-1@9 b-2@1":              "b-2 b-1",
		"z@1 +y@3 x@2":             "y x z",
		"+z@1 y@2":                 "z y",
		"old@1 b-9@2 b-10@3":       "b-10 b-9 old",
		"b-9-amd64@1 b-10-amd64@2": "b-10-amd64 b-9-amd64",
		"z y@1 x@1":                "z? y? x?",
	} {
		store := metatest.Open(t)
		var tags []Tag
		for word := range strings.FieldsSeq(written) {
			tags = append(tags, putArtifact(t, store, word))
		}
		ordered, unordered, err := NewDates(store.DB, nil).Order(t.Context(), "app", tags)
		var words []string
		for _, tag := range ordered {
			if unordered[tag.Name] {
				tag.Name += "?"
			}
			words = append(words, string(tag.Name))
		}
		if got := strings.Join(words, " "); got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", written, got, err, want)
		}
	}
}

func TestAnIndexHasTheLatestDateOfItsEntries(t *testing.T) {
	store := metatest.Open(t)
	var entries []string
	for _, d := range []digest.Digest{
		putArtifact(t, store, "a@1").Digest, digest.FromString("absent"),
		putArtifact(t, store, "b@3").Digest, putArtifact(t, store, "c@2").Digest,
	} {
		entries = append(entries, fmt.Sprintf(`{"digest":%q,"size":1}`, d))
	}
	index := put(t, store, `{"manifests":[`+strings.Join(entries, ",")+`]}`)
	if got, err := NewDates(store.DB, nil).of(t.Context(), "app", index); got.Day() != 3 || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func putArtifact(t *testing.T, store *meta.Store, word string) Tag {
	t.Helper()
	word, pushed := strings.CutPrefix(word, "+")
	name, day, _ := strings.Cut(word, "@")
	payload := fmt.Sprintf(`{"annotations":{"name":%q,%q:"2020-01-0%sT00:00:00Z"}}`, name, ocispec.AnnotationCreated, day)
	tag := Tag{Name: meta.Tag(name), Digest: put(t, store, payload), Written: time.Now(), Actor: "import"}
	if pushed {
		tag.Actor = "ann"
	}
	return tag
}

func put(t *testing.T, store *meta.Store, payload string) digest.Digest {
	t.Helper()
	d := digest.FromString(payload)
	m := meta.PutManifest{Repo: "app", Digest: d, MediaType: ocispec.MediaTypeImageManifest, Payload: []byte(payload)}
	if err := store.PutManifest(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	return d
}
