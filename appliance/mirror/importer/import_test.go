package importer_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestAnImportBringsTheChosenPlatformsWithTheirArtifacts(t *testing.T) {
	for platform, want := range map[string]string{"": "abrs", "linux/amd64": "as", "linux/arm64": "brs"} {
		inWorld(t, func(w *world) {
			amd64, arm64 := w.far.image("", "a", ""), w.far.image("", "b", "")
			index := w.far.index("1", amd64, arm64)
			signature := "sha256-" + index.Encoded() + ".sig"
			w.far.image(signature, "s", "")
			w.far.image("", "r", arm64)
			w.far.image("2", "z", "")

			q := api.ImportRequest{Source: source + ":1", Platforms: strings.Fields(platform)}
			report, err := w.importer.Import(w.t.Context(), q, "ann", nil)
			w.must(err)
			w.wantStored(want)
			w.wantTags("1", meta.Tag(signature))
			if len(report.Images) != 1 || report.Bytes != int64(len(want)*blobSize) || report.TotalBytes != report.Bytes {
				w.t.Errorf("platform %q: report %+v", platform, report)
			}
			if _, kept := w.kept.Load(index); !kept {
				w.t.Error("the pruner may remove the image")
			}
		})
	}
}

func TestAnImportReportsWhatTheRegistryHasLostAndGoesOn(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.lose(w.far.image("1", "a", ""))
		arm64 := w.far.image("", "c", "")
		w.far.index("2", w.far.image("", "b", ""), arm64)
		w.far.lose(arm64)
		q := api.ImportRequest{Source: source, Filter: resource.TagFilter{Tags: []string{"?", "v*"}}}
		report, err := w.importer.Import(w.t.Context(), q, "ann", nil)
		w.must(err)
		w.wantTags("2")
		w.wantStored("b")
		for _, want := range []string{"none of its 2 tags fits v*", source + ":1: ", "linux/arm64 of " + source + ":2"} {
			if !strings.Contains(strings.Join(report.Lacking, "\n"), want) {
				w.t.Errorf("no %q in %q", want, report.Lacking)
			}
		}
	})
}

func TestAnInvalidRequestImportsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("1", "a", "")
		const image = source + ":1"
		for _, q := range []api.ImportRequest{
			{Source: image, Filter: resource.TagFilter{Tags: []string{"*"}}},
			{Source: source, Filter: resource.TagFilter{TagRegex: "("}},
			{Source: image, Platforms: []string{"linux/"}},
			{Source: image, Mode: "Newest"},
			{Source: image, Repository: "Team/App"},
			{Source: image, Tag: "no tag"},
		} {
			if _, err := w.importer.Import(w.t.Context(), q, "ann", nil); !errors.Is(err, api.ErrInvalid) {
				w.t.Errorf("%+v: %v, want ErrInvalid", q, err)
			}
		}
		w.wantTags()
	})
}

func TestAPlanCountsWhatIsMissingAndCopiesNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("1", "a", "")
		w.far.index("2", w.far.image("", "a", ""), w.far.image("", "b", ""))
		w.far.image("3", "b", "")
		_, err := w.importer.Import(w.t.Context(), api.ImportRequest{Source: source + ":1"}, "ann", nil)
		w.must(err)
		w.node.set(resource.Upstream{Link: &resource.Link{Rate: 10}})

		q := api.MirrorPlanRequest{Images: []string{source + ":2", source + ":3"}}
		plan, err := w.importer.PlanMirror(w.t.Context(), q, func(api.MirrorPlan) {})
		w.must(err)
		if plan.Images != 2 || plan.Upstreams[0].NewBytes != blobSize || *plan.Disk != 2*blobSize {
			w.t.Errorf("plan %+v, want two images with one new blob", plan)
		}
		if want := (plan.Bytes + 9) / 10; plan.Seconds == nil || *plan.Seconds != want {
			w.t.Errorf("plan %+v, want %d seconds", plan, want)
		}
		w.wantTags("1")
		w.wantStored("a")
	})
}

func TestAnImportWarnsIfItMovesAPushedTag(t *testing.T) {
	inWorld(t, func(w *world) {
		notes := func() string {
			report, err := w.importer.Import(w.t.Context(), api.ImportRequest{Source: source + ":1"}, "ann", nil)
			w.must(err)
			return strings.Join(report.Notes, "\n")
		}
		first := w.far.image("1", "a", "")
		quiet := notes()
		w.far.image("1", "b", "")
		quiet += notes()
		w.must(w.importer.Meta.FollowTag(w.t.Context(), meta.FollowTag{Repo: app, Tag: "1", Digest: first, Actor: "ann"}))
		w.far.image("1", "a", "")
		if quiet += notes(); quiet != "" {
			w.t.Errorf("no pushed tag has moved, but the import warns: %s", quiet)
		}
		w.far.image("1", "c", "")
		if got := notes(); !strings.Contains(got, ":1 was pushed here") {
			w.t.Errorf("the import notes %q", got)
		}
	})
}

func TestAnImportWarnsIfAPinMovesATag(t *testing.T) {
	inWorld(t, func(w *world) {
		pin := ":1@" + w.far.image("1", "a", "").String()
		w.far.image("1", "b", "")
		for step, name := range []string{pin, ":1", pin, pin} {
			report, err := w.importer.Import(w.t.Context(), api.ImportRequest{Source: source + name}, "ann", nil)
			w.must(err)
			if warns := strings.Contains(strings.Join(report.Notes, ""), "skerry tag revert"); warns != (step == 2) {
				w.t.Errorf("step %d notes %q", step, report.Notes)
			}
		}
	})
}
