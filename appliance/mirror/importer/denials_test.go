package importer_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/tagmove"
)

func TestAnImportSkipsBlockedImages(t *testing.T) {
	inWorld(t, func(w *world) {
		bad := w.far.image("bad", "b", "")
		for _, tag := range []string{"index", "alias"} {
			w.far.index(tag, w.far.image("", "c", ""), bad)
		}
		signature := w.far.image("", "s", w.far.image("good", "a", ""))
		admissiontest.Block(w.t, w.meta, bad, signature)
		for _, c := range []struct {
			api.ImportRequest
			images, leftOut int
		}{
			{api.ImportRequest{Source: source + ":bad"}, 0, 1},
			{api.ImportRequest{Source: source + "@" + bad.String()}, 0, 1},
			{api.ImportRequest{Source: source, Filter: resource.TagFilter{Tags: []string{"*"}}}, 1, 4},
		} {
			for _, c.DryRun = range []bool{true, false} {
				r, err := w.importer.Import(w.t.Context(), c.ImportRequest, "ann", nil)
				named := strings.Count(strings.Join(r.Lacking, "\n"), "is blocked: incident")
				if err != nil || len(r.Images) != c.images || named != c.leftOut {
					w.t.Errorf("%+v: got %+v, %v", c, r, err)
				}
			}
		}
		w.wantTags("good")
		w.wantStored("a")

		q := api.ImportRequest{Source: source + ":index"}
		if _, err := w.importer.ImportAsPush(w.t.Context(), q, tagmove.Named, "ann"); !admission.Denied(err) {
			w.t.Errorf("an import into an image stream: %v", err)
		}
		q.Platforms = []string{"linux/amd64"}
		_, err := w.importer.Import(w.t.Context(), q, "ann", nil)
		w.must(err)
		w.wantStored("ac")
	})
}

func TestAMirrorGetsAnImageWhenItsBlockEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		bad := w.far.image("1", "a", "")
		w.far.image("2", "b", "")
		admissiontest.Block(w.t, w.meta, bad)
		w.node.set(hourly(""))
		w.pass(look)
		w.wantStored("b")
		lookups := w.far.lookups.Load()
		if w.pass(100 * look); !w.store.failure.Load() || w.far.lookups.Load() != lookups {
			w.t.Error("the mirror must report the block, and keep its schedule")
		}
		admissiontest.Unblock(w.t, w.meta, bad)
		w.pass(look)
		w.wantTags("1", "2")
	})
}
