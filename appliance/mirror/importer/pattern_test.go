package importer_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// importedNames returns the images of a report, separated by spaces.
func importedNames(r api.ImportReport) string {
	var names []string
	for _, i := range r.Images {
		names = append(names, string(i.Repository)+":"+string(i.Tag))
	}
	return strings.Join(names, " ")
}

func TestAPatternSelectsAndRenamesRepositories(t *testing.T) {
	for _, c := range []struct{ source, target, want string }{
		{"up.test/org/*", "team/*", "team/app:1 team/deep/db:1"},
		{"up.test/org/*", "team", "team/app:1 team/deep/db:1"},
		{"up.test/org/a*", "", "up/org/app:1"},
		{"up.test/*", "*", "org/app:1 org/deep/db:1 organ/app:1"},
		{"up.test/*/app", "old/", "old/org/app:1 old/organ/app:1"},
	} {
		inWorld(t, func(w *world) {
			w.far.catalog = []string{"org/app", "org/deep/db", "organ/app"}
			w.far.image("1", "a", "")
			q := api.ImportRequest{Source: c.source, Repository: meta.RepoName(c.target)}
			r, err := w.importer.Import(w.t.Context(), q, "ann", nil)
			if got := importedNames(r); got != c.want || len(r.Lacking) > 0 || err != nil {
				w.t.Errorf("%+v: got %s, left out %q (%v)", c, got, r.Lacking, err)
			}
		})
	}
}

func TestADryRunStoresNothingAndASecondRunFetchesOnlyChanges(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.catalog = []string{"org/app"}
		w.far.image("1", "a", "")
		w.far.image("2", "b", "")
		run := func(dry bool) api.ImportReport {
			r, err := w.importer.Import(w.t.Context(), api.ImportRequest{Source: "up.test/*", DryRun: dry}, "ann", nil)
			w.must(err)
			return r
		}
		if r := run(true); len(r.Images) != 2 || r.Bytes != 0 || r.TotalBytes/blobSize != 2 {
			w.t.Errorf("dry run: %+v", r)
		}
		w.wantTags()
		run(false)
		w.far.image("2", "c", "")
		w.far.gets.Store(0)
		if r := run(false); r.Bytes != blobSize || w.far.gets.Load() != 1 {
			w.t.Errorf("second run: %+v, with %d manifest requests", r, w.far.gets.Load())
		}
		w.wantStored("abc")
		if r := run(true); r.TotalBytes != 0 {
			w.t.Errorf("last dry run: %+v", r)
		}
	})
}

func TestAPatternReportsWhatItLeavesOut(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.catalog = []string{"org/../escape", "org/UPPER", "org/denied", "org/last"}
		w.far.image("1", "a", "")
		w.far.failures.Store("up.test/org/denied", &remote.Error{Status: http.StatusUnauthorized})
		q := api.ImportRequest{Source: "up.test/org/*", Repository: "team"}
		r, err := w.importer.Import(w.t.Context(), q, "ann", nil)
		if importedNames(r) != "team/last:1" || len(r.Lacking) != 3 {
			w.t.Errorf("got %+v (%v)", r, err)
		}
		for _, nothing := range []api.ImportRequest{
			{Source: "up.test/typo/*"},
			{Source: "up.test/org/l*", Filter: resource.TagFilter{Semver: ">=2"}},
			{Source: "up.test/org/l*", Filter: resource.TagFilter{Tags: []string{"1", "typo"}}},
		} {
			if r, err := w.importer.Import(w.t.Context(), nothing, "ann", nil); len(r.Lacking) != 1 {
				w.t.Errorf("%+v: got %+v (%v)", nothing, r, err)
			}
		}
	})
}

func TestAPatternCopiesLoneSignaturesAndReportsUntaggedImages(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.catalog = []string{"org/app"}
		untagged := w.far.image("", "a", "")
		tag := "sha256-" + untagged.Encoded() + ".sig"
		w.far.image(tag, "s", "")
		r, err := w.importer.Import(w.t.Context(), api.ImportRequest{Source: "up.test/*"}, "ann", nil)
		if err != nil || len(r.Lacking) != 1 || !strings.Contains(r.Lacking[0], "no image has a tag") {
			w.t.Errorf("got %+v (%v)", r, err)
		}
		w.wantTags(meta.Tag(tag))
		w.wantStored("s")
	})
}

func TestInvalidPatternsAreRejected(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, q := range []api.ImportRequest{
			{Source: "org/*"},
			{Source: "*.test/org"},
			{Source: "up.test/org/*:v1"},
			{Source: "up.test/Org/*"},
			{Source: "up.test/org/*", Repository: "a*/b"},
			{Source: "up.test/org/*", Repository: "team", Tag: "v1"},
			{Source: "up.test/org/*", Mode: "other"},
		} {
			if _, err := w.importer.Import(w.t.Context(), q, "ann", nil); !errors.Is(err, api.ErrInvalid) {
				w.t.Errorf("%+v: got %v", q, err)
			}
		}
	})
}
