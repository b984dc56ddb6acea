package bundle

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func TestWhichTagsALoadKeeps(t *testing.T) {
	made := time.Date(2026, 5, 1, 12, 0, 0, 5e8, time.UTC)
	loadedAt := func(at time.Time) string { return "ann: " + auth.WhyBundle(at) }
	this := meta.TagEvent{Digest: "source", Actor: loadedAt(made)}
	older := meta.TagEvent{Digest: "older", Actor: loadedAt(made.Add(-time.Hour))}
	newer := meta.TagEvent{Digest: "newer", Actor: loadedAt(made.Add(time.Hour))}
	archive := meta.TagEvent{Digest: "source", Actor: "ann: load"}
	otherArchive := meta.TagEvent{Digest: "other", Actor: "ann: load"}
	patch := meta.TagEvent{Digest: "patch", Actor: "ann"}

	for _, c := range []struct {
		name           string
		history        []meta.TagEvent // newest first
		dated, undated bool            // whether such a source leaves the tag alone
	}{
		{"unknown history", nil, false, false},
		{"first load", []meta.TagEvent{patch}, false, false},
		{"restore of a pushed image", []meta.TagEvent{patch, {Digest: "source", Actor: "ann"}}, false, false},
		{"newer bundle", []meta.TagEvent{newer}, true, false},
		{"patch of a newer bundle", []meta.TagEvent{patch, newer}, true, false},
		{"patch of an older bundle", []meta.TagEvent{patch, older}, false, false},
		{"patch of this bundle", []meta.TagEvent{patch, this}, true, true},
		{"patch of this archive", []meta.TagEvent{patch, archive}, true, true},
		{"archive after this bundle", []meta.TagEvent{otherArchive, this}, true, false},
		{"return to an earlier archive", []meta.TagEvent{otherArchive, archive}, false, false},
		{"older bundle after a deletion", []meta.TagEvent{older, {Digest: "source", Actor: "ann"}, this}, false, false},
	} {
		byUser := replacedByUser(c.history, "source")
		dated := byUser || changedSinceBundle(c.history, made)
		undated := byUser || changedSinceBundle(c.history, time.Time{})
		if dated != c.dated || undated != c.undated {
			t.Errorf("%s: a bundle keeps the tag: %t; an archive: %t", c.name, dated, undated)
		}
	}
}
