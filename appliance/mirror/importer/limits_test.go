package importer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func (w *world) mustImport(q api.ImportRequest) api.ImportReport {
	w.t.Helper()
	report, err := w.importer.Import(w.t.Context(), q, "ann", nil)
	w.must(err)
	return report
}

func (w *world) wantImage(tag meta.Tag, want digest.Digest) {
	w.t.Helper()
	if got, _ := w.meta.ResolveTag(app, tag); got.Digest != want {
		w.t.Errorf("%s has %s, want %s", tag, got.Digest, want)
	}
}

func (w *world) setTag(tag meta.Tag, d digest.Digest) {
	w.must(w.meta.FollowTag(w.t.Context(), meta.FollowTag{Repo: app, Tag: tag, Digest: d, Actor: "bob"}))
}

func TestAnImportReplacesOnlyTheNamedImages(t *testing.T) {
	for _, q := range []api.ImportRequest{allTags(), {Source: "up.test/org/*"}} {
		inWorld(t, func(w *world) {
			w.far.catalog = []string{"org/app"}
			a, b, c := w.far.image("1", "a", ""), w.far.image("2", "b", ""), w.far.image("3", "c", "")
			w.mustImport(q)
			next := w.far.image("1", "d", "")
			w.far.image("2", "d", "")
			w.far.image("3", "d", "")

			q.KeepTags = true
			asked := w.mustImport(q)
			if len(asked.Kept) != 3 || len(asked.Images)+len(asked.Lacking) > 0 || asked.Kept[0].Was != a {
				w.t.Fatalf("report %+v", asked)
			}
			w.wantStored("abc")

			w.setTag("2", a)          // moves here
			w.far.image("3", "e", "") // moves at the source
			w.far.image("4", "f", "")
			q.Only = asked.Kept
			got := w.mustImport(q)
			w.wantTags("1", "2", "3")
			w.wantImage("1", next)
			w.wantImage("2", a)
			w.wantImage("3", c)
			if len(got.Kept) != 1 || got.Kept[0].Was == b || len(got.Lacking) != 1 || !strings.Contains(got.Lacking[0], ":3") {
				w.t.Errorf("report %+v", got)
			}
		})
	}
}

func TestAnImportKeepsATagThatIsSetDuringItsDownload(t *testing.T) {
	inWorld(t, func(w *world) {
		other := w.far.image("1", "a", "")
		w.mustImport(allTags())
		w.far.image("2", "b", "")
		w.store.takes.Store(int64(time.Hour))
		time.AfterFunc(time.Minute, func() { w.setTag("2", other) })

		if got := w.mustImport(api.ImportRequest{Source: source + ":2", KeepTags: true}); len(got.Kept) != 1 {
			w.t.Errorf("report %+v", got)
		}
		w.wantImage("2", other)
	})
}
