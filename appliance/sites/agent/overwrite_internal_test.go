package agent

import (
	"testing"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

func TestOnlyADeletionThatARolloutUndoesGetsAWarning(t *testing.T) {
	w := newWorld(t)
	w.want("stable=1")
	w.must(w.Meta.DeleteTag(t.Context(), "app", "stable", "ann"))

	for tag, want := range map[meta.Tag]int{"stable": 1, "own": 0} {
		ctx := outcome.WithWarnings(t.Context())
		w.WarnAboutDeletion(ctx, "app", []meta.Tag{tag})
		w.WarnAboutDeletion(ctx, "other", []meta.Tag{tag})
		if got := outcome.Warnings(ctx); len(got) != want {
			t.Errorf("%s: got %q, want %d warnings", tag, got, want)
		}
	}
	w.is(w.want("stable=1"), "Ready", "", "stable=1")
}
