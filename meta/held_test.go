package meta_test

import (
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Blobs that another image needs do not become free, in whichever repository that is.
func TestOnlyBlobsThatNoOtherImageNeedsBecomeFree(t *testing.T) {
	w := newWorld(t)
	one := w.push(image("a", "one", []meta.Tag{"v1"}, "config", "shared", "own"))
	two := w.push(image("b", "two", []meta.Tag{"v1"}, "shared"))
	for _, c := range []struct {
		gone map[meta.RepoName][]digest.Digest
		want int64
	}{
		{map[meta.RepoName][]digest.Digest{"a": {one}}, 20},
		{map[meta.RepoName][]digest.Digest{"b": {two}}, 0},
		{map[meta.RepoName][]digest.Digest{"a": {one}, "b": {two}}, 30},
		{map[meta.RepoName][]digest.Digest{"none": {one}, "b": {one}}, 0},
	} {
		got, err := w.FreedWith(c.gone, func(meta.RepoName) bool { return true })
		w.must(err)
		if got != c.want {
			t.Errorf("%v: %d bytes become free, want %d", c.gone, got, c.want)
		}
	}
}

// A manifest that got a tag since it was looked at stays, and so does what an index lists that stays.
func TestDeleteLooseLooksAgain(t *testing.T) {
	w := newWorld(t)
	child, tagged := manifest("a", "child", nil), manifest("a", "tagged", nil)
	w.push(child)
	w.push(tagged)
	index := manifest("a", "index", []meta.Tag{"v1"})
	index.Manifests = []digest.Digest{child.Digest}
	w.push(index)
	all, err := w.StoredManifests("a", false)
	w.must(err)
	tagged.Tags = []meta.Tag{"new"}
	w.push(tagged)
	deleted, err := w.DeleteLoose(t.Context(), "a", all, "ann")
	w.must(err)
	if len(deleted) > 0 {
		t.Errorf("deleted %v, want none", deleted)
	}
	w.must(w.DeleteManifest(t.Context(), "a", index.Digest, "ann"))
	deleted, err = w.DeleteLoose(t.Context(), "a", all, "ann")
	w.must(err)
	if !slices.Equal(deleted, []digest.Digest{child.Digest}) {
		t.Errorf("deleted %v, want %s", deleted, child.Digest)
	}
	all, err = w.StoredManifests("a", true)
	w.must(err)
	at := slices.IndexFunc(all, func(m meta.StoredManifest) bool { return m.Digest == index.Digest })
	if at < 0 || !all[at].Deleted || !slices.Equal(all[at].Tags, index.Tags) ||
		!slices.Equal(all[at].Children, index.Manifests) {
		t.Errorf("the deleted index is listed as %+v", all)
	}
}
