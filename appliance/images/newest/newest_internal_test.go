package newest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestSeriesAscend(t *testing.T) {
	for want, tags := range map[string]string{
		"build-*":   "build-2 build-009 build-10 build-999999",
		"*":         "9 10",
		"b-*-amd*":  "b-9-amd64 b-10-amd64",
		"*-*-*":     "2025-9-30 2025-10-01",
		"r*_x":      "r1.4_x r1.4.1_x",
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

func TestADateThatEndsWithTheYearGivesNoOrder(t *testing.T) {
	for ordered, tags := range map[bool]string{
		false: "nightly-29-12-2026 12-31-2026 31.12.2026 v1.1.2027 31_12_2026-3 b-31-dec-2026 Dec-31-2026 r-12-2026 12.2026",
		true:  "2026-12-31 2026.12.31 v10.0.2019 1.32.2026 1.2.20261 build-2026 7-2026-12-31 12-2026-12-31",
	} {
		for tag := range strings.FieldsSeq(tags) {
			if series, _ := seriesOf(tag); ordered != (series != "") {
				t.Errorf("%s has the series %q", tag, series)
			}
		}
	}

	for tag, want := range map[string]bool{
		"31.12.2026": false, "01.02.2027": false, "1.4.2031": true, "v1.2.3-2024-01-05": true,
	} {
		if resource.IsVersion(tag) != want {
			t.Errorf("%s is a version: %t", tag, !want)
		}
	}
}

// Each list has the last written tag first. "+" marks a pushed tag, and "@" gives a build day. "?" marks the tag that
// may be newer than the first.
func TestOrder(t *testing.T) {
	for written, want := range map[string]string{
		"+b-1 +b-3 +b-2":            "b-1 b-3 b-2",
		"b-9 b-8 b-11 b-10":         "b-11 b-10 b-9 b-8",
		"b-1 +b-13 b-12":            "b-13 b-12 b-1",
		"+b-1 b-9 b-12":             "b-1 b-12 b-9",
		"b-1 +fix b-12":             "fix b-12 b-1",
		"b-2@2 b-1@1 +fix":          "fix b-2 b-1",
		"b-2 b-1 +fix":              "b-2 b-1 fix?",
		"b-2@1 +b-1":                "b-1 b-2?",
		"b-1@9 b-2@1":               "b-2 b-1?",
		"1.4.9@9 1.5.0@1":           "1.5.0 1.4.9",
		"1.4.9@9 pr-1@5 1.5.0@1":    "pr-1 1.5.0 1.4.9?",
		"z@1 +y@3 x@2":              "y x z",
		"+z@1 y@2":                  "z y",
		"old@1 b-9@2 b-10@3":        "b-10 b-9 old",
		"b-9-amd64 b-10-amd64":      "b-10-amd64 b-9-amd64",
		"z y@1":                     "z y?",
		"y@1 x@1":                   "y x?",
		"pr-8@2 pr-7@1 1.5@9 1.4@8": "1.5 1.4 pr-8 pr-7",
	} {
		store := metatest.Open(t)
		var tags []Tag
		for at, word := range strings.Fields(written) {
			tag := putArtifact(t, store, word)
			tag.Written = tag.Written.AddDate(0, 0, -at)
			tags = append(tags, tag)
		}
		order, err := NewDates(store.DB, nil).Order(t.Context(), "app", tags)
		chosen := map[meta.Tag]bool{}
		for at, tag := range order.Tags {
			chosen[tag.Name] = at == 0
		}
		_, other := order.Doubt(chosen)
		var words []string
		for _, tag := range order.Tags {
			if tag.Name == other {
				tag.Name += "?"
			}
			words = append(words, string(tag.Name))
		}
		if got := strings.Join(words, " "); got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", written, got, err, want)
		}
	}
}

func clearlyNewer(e, than entry) bool {
	var number, date int
	if e.series != "" && e.series == than.series {
		number = cmp.Compare(e.key, than.key)
	}
	if than.dated() {
		date = e.built.Compare(than.built)
	}
	return number+date > 0 && (than.series != versions || e.series == versions)
}

func TestTheCountOfNewerTagsEqualsAComparisonOfAllPairs(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		entries := make([]entry, random.IntN(40))
		for at := range entries {
			entries[at] = entry{
				series: []string{"", versions, "a-*", "b-*"}[random.IntN(4)],
				key:    string(digits[random.IntN(6)]),
				built:  time.Time{}.AddDate(random.IntN(6), 0, 0),
			}
		}
		for at, got := range countNewer(entries) {
			want := 0
			for _, other := range entries {
				if clearlyNewer(other, entries[at]) {
					want++
				}
			}
			if got != want {
				t.Fatalf("seed %d, entry %d: %d are newer, want %d", seed, at, got, want)
			}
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
