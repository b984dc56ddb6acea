package tagmove_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

func TestWhichTagsALoadKeeps(t *testing.T) {
	made := time.Date(2026, 5, 1, 12, 0, 0, 5e8, time.UTC)
	loadedAt := func(at time.Time) string { return "ann: " + meta.Provenance{Way: meta.WayBundle, Made: at}.WayText() }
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
		{"patch of a pushed image", []meta.TagEvent{patch, {Digest: "source", Actor: "ann"}}, true, true},
		{"newer bundle", []meta.TagEvent{newer}, true, false},
		{"patch of a newer bundle", []meta.TagEvent{patch, newer}, true, false},
		{"patch of an older bundle", []meta.TagEvent{patch, older}, false, false},
		{"patch of this bundle", []meta.TagEvent{patch, this}, true, true},
		{"patch of this archive", []meta.TagEvent{patch, archive}, true, true},
		{"archive after this bundle", []meta.TagEvent{otherArchive, this}, true, false},
		{"return to an earlier archive", []meta.TagEvent{otherArchive, archive}, false, false},
		{"older bundle after a deletion", []meta.TagEvent{older, {Digest: "source", Actor: "ann"}, this}, false, false},
	} {
		q := tagmove.Request{Transfer: tagmove.Load, Next: "source", History: c.history}
		undated := tagmove.Decide(q) == tagmove.Keep
		q.Made = made
		dated := tagmove.Decide(q) == tagmove.Keep
		if dated != c.dated || undated != c.undated {
			t.Errorf("%s: a bundle keeps the tag: %t; an archive: %t", c.name, dated, undated)
		}
	}
}

func TestEachTransferRespectsItsTags(t *testing.T) {
	const move, keep, ask = tagmove.Move, tagmove.Keep, tagmove.AskOrigin
	transfers := []tagmove.Transfer{tagmove.Named, tagmove.Repeated, tagmove.Load, tagmove.Rollout, tagmove.Stream}
	for actor, want := range map[string][]tagmove.Decision{
		"ann":                                 {move, ask, move, keep, keep},
		"oidc: ann":                           {move, ask, move, keep, keep},
		"import":                              {move, move, move, keep, move},
		"ann: import":                         {move, move, move, keep, keep},
		"ann: load":                           {move, ask, move, keep, keep},
		"ann: bundle of 2027-01-05T04:00:00Z": {move, ask, move, keep, keep},
		"ann: disk of a rollout":              {move, move, move, move, keep},
		"ann: load for image streams":         {move, move, move, keep, keep},
		"ann: merge":                          {move, move, move, keep, keep},
		"system:rollout":                      {move, move, move, move, keep},
		"system:rollout: import":              {move, move, move, move, keep},
		"image stream":                        {move, move, move, keep, move},
		"image stream: import":                {move, move, move, keep, keep},
	} {
		if again := meta.ProvenanceOf(actor).String(); again != actor {
			t.Errorf("%q is written as %q", actor, again)
		}
		for i, transfer := range transfers {
			q := tagmove.Request{Transfer: transfer, Next: "next", History: tagmove.Last("present", actor)}
			if got := tagmove.Decide(q); got != want[i] {
				t.Errorf("after %q, transfer %d decides %d, want %d", actor, transfer, got, want[i])
			}
		}
	}
}

func TestAnOldPinSetsOnlyANewTag(t *testing.T) {
	q := tagmove.Request{Transfer: tagmove.Load, Next: "pinned", OldPin: true}
	first := tagmove.Decide(q)
	q.History = tagmove.Last("patched", "ann: load")
	if second := tagmove.Decide(q); first != tagmove.Move || second != tagmove.Keep {
		t.Errorf("the decisions are %d and %d", first, second)
	}
}
