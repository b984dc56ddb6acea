package meta_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// sizes are Bytes and Own of a repository, without its manifests.
func (w *world) sizes(repo meta.RepoName, manifests ...meta.PutManifest) (all, own int64) {
	w.t.Helper()
	u, err := w.RepositoryUsage(repo)
	w.must(err)
	for _, m := range manifests {
		u.Bytes -= int64(len(m.Payload))
		u.Own -= int64(len(m.Payload))
	}
	return u.Bytes, u.Own
}

func TestUsageCountsWhatIsSharedOnce(t *testing.T) {
	w := newWorld(t)
	one := image("team/a", "one", []meta.Tag{"v1", "v2"}, "base", "x") // world.push makes each blob 10 bytes
	two := image("team/a", "two", nil, "base", "y")
	other := image("team/b", "other", nil, "base", "z")
	far := image("far/c", "far", nil, "z")
	for _, p := range []meta.PutManifest{far, one, two, other} {
		w.push(p)
		w.pass(time.Second)
	}
	for _, c := range []struct {
		repo     meta.RepoName
		has      []meta.PutManifest
		all, own int64
	}{
		{"team/a", []meta.PutManifest{one, two}, 30, 20}, // base is b's, too
		{"team/b", []meta.PutManifest{other}, 20, 0},
		{"far/c", []meta.PutManifest{far}, 10, 0},
	} {
		if all, own := w.sizes(c.repo, c.has...); all != c.all || own != c.own {
			t.Errorf("%s has %d bytes, %d of its own, want %d and %d", c.repo, all, own, c.all, c.own)
		}
	}
	u, err := w.NamespaceUsage("team")
	payloads := int64(len(one.Payload) + len(two.Payload) + len(other.Payload))
	if w.must(err); u.Bytes != 40+payloads || u.Own != 30+payloads || u.Tags != 2 || u.Manifests != 3 {
		t.Errorf("namespace %+v", u)
	}
	if !u.Pushed.Equal(w.last) || u.Pusher != "alice" {
		t.Errorf("last push at %v by %q", u.Pushed, u.Pusher)
	}
	_, err = w.RepositoryUsage("team")
	w.wants(err, meta.ErrRepositoryUnknown)
	_, err = w.NamespaceUsage("team/a")
	w.wants(err, meta.ErrNotFound)
}

func TestUsageComesInPages(t *testing.T) {
	w := newWorld(t)
	w.push(image("b/small", "small", nil, "x"))
	w.push(image("a/large", "large", nil, "x", "y"))
	w.push(image("c/small", "small", nil, "x"))
	var names []string
	for after, more := (meta.Usage{}), true; more; {
		var page []meta.Usage
		var err error
		page, more, err = w.RepositoriesBySize(after, 1)
		if w.must(err); len(page) != 1 {
			t.Fatalf("page %v after %v", page, after)
		}
		after, names = page[0], append(names, page[0].Name)
	}
	for after, more := "", true; more; {
		var page []meta.Usage
		var err error
		page, more, err = w.Namespaces(after, 2)
		w.must(err)
		for _, u := range page {
			after, names = u.Name, append(names, u.Name)
		}
	}
	if got := len(names); got != 6 || names[0] != "a/large" || names[1] != "b/small" || names[5] != "c" {
		t.Errorf("listed %v", names)
	}
}

// TestTagsAndImagesWithoutOneHaveSizesAndPulls has an index whose images share a blob, and which lacks one image.
func TestTagsAndImagesWithoutOneHaveSizesAndPulls(t *testing.T) {
	w := newWorld(t)
	one, two := image("a", "one", []meta.Tag{"v1"}, "base", "x"), image("a", "two", nil, "base", "y")
	index := manifest("a", "index", []meta.Tag{"list", "v2"})
	index.Manifests = []digest.Digest{w.push(one), w.push(two), digest.FromString("missing")}
	w.push(index)
	loose := w.push(image("a", "loose", nil, "z"))
	w.Pulled("a", "v2", index.Digest)
	w.Pulled("a", "", index.Digest)
	w.Pulled("a", "", loose)
	w.must(w.WritePulls(t.Context()))
	var got string
	note := func(u meta.ImageUse) bool {
		got += fmt.Sprintf("%s %d %d, ", u.Tag, u.Bytes, u.Pulls.Count)
		return true
	}
	w.must(w.EachTag("a", "", meta.UseFacts{Bytes: true, Pulls: true}, note))
	w.must(w.EachUntagged("a", func(u meta.ImageUse) { note(u) }))
	if want := "list 30 1, v1 20 0, v2 30 2,  10 1, "; got != want {
		t.Errorf("images %q, want %q", got, want)
	}
	got = ""
	w.must(w.EachTag("a", "", meta.UseFacts{Pulls: true}, note))
	if want := "list 0 1, v1 0 0, v2 0 2, "; got != want {
		t.Errorf("without sizes %q, want %q", got, want)
	}
	got = ""
	w.must(w.EachTag("a", "list", meta.UseFacts{}, func(u meta.ImageUse) bool { note(u); return false }))
	if want := "v1 0 0, "; got != want {
		t.Errorf("the next one is %q, want %q", got, want)
	}
}
