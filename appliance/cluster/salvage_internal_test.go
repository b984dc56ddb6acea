package cluster

import (
	"math"
	"testing"

	"skerry.dev/skerry/meta"
)

func TestASalvageTakesTheSourceThatLosesLess(t *testing.T) {
	older := meta.Salvaged{Index: 1000, Manifests: 200, Tags: 200}
	damaged := func(index uint64, manifests, tags int64) meta.Salvaged {
		return meta.Salvaged{
			Index: index, Manifests: manifests, Tags: tags, Damaged: []string{"images"}, LostTagsMax: math.MaxInt64,
		}
	}
	afterDeletion := damaged(1005, 200, 140)
	afterDeletion.LostTagsMax = 1

	for name, c := range map[string]struct {
		newer meta.Salvaged
		wins  bool
	}{
		"harmless damage":                    {damaged(1005, 200, 200), true},
		"as many lost tags as later entries": {damaged(1005, 200, 195), true},
		"more lost tags than later entries":  {damaged(1005, 200, 194), false},
		"all manifests, but no tag":          {damaged(1005, 200, 0), false},
		"a much older copy":                  {damaged(5000, 200, 120), true},
		"harmless damage after a deletion":   {afterDeletion, true},
		"most manifests lost":                {damaged(5000, 99, 99), false},
		"tags that were deleted on purpose":  {meta.Salvaged{Index: 1005, Manifests: 1, Tags: 1}, true},
	} {
		if keepsMore(c.newer, older) != c.wins || keepsMore(older, c.newer) == c.wins {
			t.Errorf("%s: the newer source must win in both orders: %t", name, c.wins)
		}
	}
}

// The records on a lost page have no names, so the list of dropped records can be short after a large loss.
func TestASalvageCountsTheRecordsOfLostPagesIfSourcesAreEquallyNew(t *testing.T) {
	lostPages := meta.Salvaged{Index: 1000, Tags: 20, Damaged: []string{"images"}, LostTagsMax: 180}
	wrongBit := meta.Salvaged{
		Index: 1000, Tags: 199, Damaged: []string{"images"}, Dropped: []string{"a:1"}, LostTagsMax: 1,
	}

	if !keepsMore(wrongBit, lostPages) || keepsMore(lostPages, wrongBit) {
		t.Error("the source with 199 tags must win in both orders")
	}

	wrongBit.Settings = map[string]int64{"tokens": 20}
	lostTokens := meta.Salvaged{Index: 1000, Tags: 200, Damaged: []string{"tokens"}}
	if !keepsMore(wrongBit, lostTokens) || keepsMore(lostTokens, wrongBit) {
		t.Error("the source with 20 tokens must win in both orders")
	}
}

func TestALaterStateMustNotCostMoreSettingsThanItSaves(t *testing.T) {
	state := func(tags, lostTags, tokens, users int64, damaged ...string) meta.Salvaged {
		return meta.Salvaged{
			Tags: tags, LostTagsMax: lostTags, Damaged: damaged,
			Settings: map[string]int64{"tokens": tokens, "users": users},
		}
	}
	after := func(entries uint64, s meta.Salvaged) meta.Salvaged {
		s.Index += entries
		return s
	}
	intact, oneWrongToken := state(199, 0, 20, 13), state(201, 0, 19, 13, "tokens")

	for name, c := range map[string]struct {
		later, checkpoint meta.Salvaged
		costs             bool
	}{
		"an unwritten page of tokens":         {state(201, 0, 0, 13, "tokens"), intact, true},
		"that page, and many later entries":   {after(500, state(201, 0, 0, 13, "tokens")), intact, true},
		"a token that no entry can delete":    {oneWrongToken, intact, true},
		"tokens that entries can delete":      {after(3, state(201, 0, 17, 13, "tokens")), intact, false},
		"more missing tokens than entries":    {after(3, state(201, 0, 16, 13, "tokens")), intact, true},
		"tokens that were deleted on purpose": {state(201, 0, 0, 13, "images"), intact, false},
		"later deletions of tags":             {state(9, 0, 20, 13, "images"), intact, false},
		"a checkpoint without its tags":       {oneWrongToken, state(0, 199, 20, 13, "images"), false},
		"a checkpoint without its users":      {oneWrongToken, state(199, 0, 20, 1, "users"), false},
	} {
		if costsSettings(c.later, c.checkpoint) != c.costs {
			t.Errorf("%s: want %t", name, c.costs)
		}
	}
}
