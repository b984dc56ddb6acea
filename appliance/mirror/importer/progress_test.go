package importer_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
)

func allTags() api.ImportRequest {
	return api.ImportRequest{Source: source, Filter: resource.TagFilter{Tags: []string{"*"}}}
}

// addTags adds n images to the source, and loses every second one.
func (w *world) addTags(n int) {
	for i := range n {
		if d := w.far.image(fmt.Sprintf("v%04d", i), fmt.Sprint(i), ""); i%2 == 0 {
			w.far.lose(d)
		}
	}
}

func TestProgressRepeatsNoEarlierReport(t *testing.T) {
	inWorld(t, func(w *world) {
		const tags = 600
		w.addTags(tags)
		w.store.takes.Store(int64(100 * time.Millisecond))

		var size int
		var last api.ImportReport
		var lacking []string
		began := time.Now()
		result, err := w.importer.Import(w.t.Context(), allTags(), "ann", func(p api.ImportReport) {
			text, _ := json.Marshal(p)
			size += len(text)
			last, lacking = p, append(lacking, p.NewLacking...)
		})
		w.must(err)

		if rate := float64(size) / time.Since(began).Seconds(); rate > 50_000 {
			w.t.Errorf("the progress takes %.0f bytes a second", rate)
		}
		if len(result.Images) != tags/2 || len(result.Lacking) != tags/2 {
			w.t.Fatalf("the result has %d images and %d failures", len(result.Images), len(result.Lacking))
		}
		if last.Done < tags/4 || len(lacking) < tags/4 || !slices.Equal(lacking, result.Lacking[:len(lacking)]) {
			w.t.Errorf("the progress has counted %d images, and listed %d failures", last.Done, len(lacking))
		}
	})
}

func TestAnImportDoesNotWaitForItsReader(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addTags(100)
		w.store.takes.Store(int64(time.Second))

		reports := 0
		_, err := w.importer.Import(w.t.Context(), allTags(), "ann", func(api.ImportReport) {
			reports++
			wait.For(w.t.Context(), time.Hour)
		})
		w.must(err)
		if reports != 1 {
			w.t.Errorf("%d reports of an hour each, for an import of some seconds", reports)
		}
	})
}

func TestACancelledImportHasReportedItsFailures(t *testing.T) {
	for _, q := range []api.ImportRequest{allTags(), {Source: "up.test/org/*"}} {
		inWorld(t, func(w *world) {
			w.far.catalog = []string{"org/app"}
			w.addTags(2)
			w.store.takes.Store(int64(time.Hour))
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
			defer cancel()

			var told []string
			result, err := w.importer.Import(ctx, q, "ann", func(p api.ImportReport) { told = append(told, p.NewLacking...) })
			if err == nil || len(told) != 1 || !slices.Contains(result.Lacking, told[0]) {
				w.t.Errorf("%s: the progress has %q, and the result %q with %v", q.Source, told, result.Lacking, err)
			}
		})
	}
}
