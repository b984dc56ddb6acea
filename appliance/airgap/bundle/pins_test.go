package bundle_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestAPinTakesNoTagFromAnotherEntry(t *testing.T) {
	near := newSite(t)
	first, second := near.push("a", "1", 1, nil, 10), near.push("a", "1", 2, nil, 10)
	current := near.push("a", "1", 3, nil, 10)
	pin := func(i image) string { return "a:1@" + i.Digest.String() }
	for _, c := range []struct {
		list  []string
		owner image
		notes int
	}{
		{[]string{pin(first)}, first, 0},
		{[]string{"a:1", pin(first)}, current, 0},
		{[]string{pin(first), "a:1"}, current, 0},
		{[]string{"a:*", pin(first), pin(current)}, current, 0},
		{[]string{pin(current), pin(first)}, current, 0},
		{[]string{pin(first), pin(second)}, second, 1},
	} {
		x, err := near.creator().Create(t.Context(), t.TempDir(), request(c.list...))
		near.must(err)
		if len(x.Foreign) != c.notes {
			t.Errorf("%v: notes %q", c.list, x.Foreign)
		}
		for _, m := range x.Repositories[0].Manifests {
			pinned := slices.Contains(c.list, "a:1@"+m.Digest.String())
			if m.Pinned != pinned || slices.Contains(m.Tags, "1") != (m.Digest == c.owner.Digest) {
				t.Errorf("%v: %+v", c.list, m)
			}
		}
	}
}

func TestEachLoadHoldsItsPins(t *testing.T) {
	near, far, dir := newSite(t), newSite(t), t.TempDir()
	pinned := near.push("a", "1", 1, nil, 10)
	near.push("a", "2", 2, nil, 10)
	_, err := near.creator().Create(t.Context(), dir, request("a:1@"+pinned.Digest.String(), "a:2"))
	near.must(err)
	b, err := bundle.Open(dir, nil)
	near.must(err)
	for notes, result := range []error{nil, errors.ErrUnsupported} {
		var held []digest.Digest
		loader := bundle.Loader{To: far.target(), Pin: func(_ context.Context, _ string, images []digest.Digest) error {
			held = images
			return result
		}}
		report, err := loader.Load(t.Context(), b)
		if err != nil || !slices.Equal(held, []digest.Digest{pinned.Digest}) || len(report.Notes) != notes {
			t.Errorf("held %v, notes %q: %v", held, report.Notes, err)
		}
	}
}

func TestAPinMovesATagOnlyToTheImageOfTheSource(t *testing.T) {
	near, far, other := newSite(t), newSite(t), &minimal{}
	old, patched := near.push("a", "1", 1, nil, 10), near.push("a", "1", 2, nil, 10)
	pin := func(i image) string { return "a:1@" + i.Digest.String() }
	for step, c := range []struct {
		entry string
		want  image
		kept  int
	}{{pin(old), old, 0}, {pin(patched), patched, 0}, {pin(old), patched, 1}} {
		b := near.bundle(request(c.entry))
		report, err := bundle.Loader{To: far.target()}.Load(t.Context(), b)
		far.must(err)
		tag, err := far.meta.ResolveTag("a", "1")
		if err != nil || tag.Digest != c.want.Digest || len(report.Kept) != c.kept || len(report.OldPins) != c.kept {
			t.Errorf("step %d: the tag has %s, and the report keeps %q: %v", step, tag.Digest, report.Kept, err)
		}

		_, err = other.load(t, bundle.Loader{}, b)
		far.must(err)
		other.holds(t, "a", "1", c.want)
	}
}

func TestAnotherRegistryGetsAPinnedImageWhoseTagStays(t *testing.T) {
	near, far := newSite(t), &minimal{}
	old, patched := near.push("a", "1", 1, nil, 10), near.push("a", "1", 2, nil, 10)
	for _, entry := range []string{"a:1", "a:1@" + old.Digest.String()} {
		_, err := far.load(t, bundle.Loader{}, near.bundle(request(entry)))
		near.must(err)
	}
	far.holds(t, "a", "1", patched)
	far.holds(t, "a", "digest-sha256-"+old.Digest.Encoded(), old)
}
