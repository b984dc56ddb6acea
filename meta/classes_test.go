package meta_test

import (
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
)

func TestEachBlobCountsInItsFirstClass(t *testing.T) {
	w := newWorld(t)
	blob := func(size int) string { return strings.Repeat("x", size) }
	needed := w.fetched("own", "needed", blob(1))
	held := w.fetched("own", "held", blob(2))
	w.fetched("own", "replaced", blob(1), blob(2), blob(4), blob(8))
	w.fetched("own", "current", blob(1), blob(8))
	w.fetched("cache/a", "replaced", blob(16), blob(32))
	w.fetched("cache/a", "current", blob(8), blob(32))
	imported := w.fetched("cache/b", "imported", blob(64))
	w.must(w.Import(t.Context(), foreign("cache/c", "not downloaded", "v1", blob(128))))
	rules := meta.Classify{
		Needed: usedHere{needed.Digest.String(): true}, Unevictable: usedHere{imported.Digest.String(): true},
		Held:   func(m meta.Loose) bool { return m.Digest == held.Digest },
		Evicts: func(repo meta.RepoName) bool { return repo != "own" },
	}
	got, err := w.ClassifyBlobs(t.Context(), rules)
	want := meta.BlobClasses{Needed: 1, Tagged: 8 + 64, Held: 2, Cached: 32, Untagged: 4 + 16}
	if err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestSignatureTagsOfUsedImagesAreNotEvictable(t *testing.T) {
	w := newWorld(t)
	used := w.fetched("a", "used", "x")
	for name, image := range map[string]meta.Import{"kept": used, "evictable": w.fetched("a", "other", "y")} {
		signature := foreign("a", name, meta.AttachedTags(image.Digest)[1], name)
		w.must(w.Import(t.Context(), signature))
		w.must(w.FetchedBlob(t.Context(), "a", signature.Blobs[0].Digest, signature.Blobs[0].Size))
	}
	got := w.evictable(usedHere{used.Digest.String(): true}, "kept", "evictable")
	if !slices.Equal(got, []string{"evictable"}) {
		t.Errorf("evictable signatures: %v", got)
	}
}

func TestOwnRemoteBytesOmitStoredSharedAndDeletedBlobs(t *testing.T) {
	w := newWorld(t)
	w.fetched("a", "stored", "stored")
	deleted := foreign("a", "deleted", "v0", "deleted")
	for _, i := range []meta.Import{
		deleted, foreign("a", "one", "v2", "own", "shared"), foreign("a", "two", "v3", "own"),
		foreign("b", "other", "v1", "shared"),
	} {
		w.must(w.Import(t.Context(), i))
	}
	w.must(w.DeleteManifest(t.Context(), "a", deleted.Digest, "ann"))
	if got, err := w.OwnRemoteBytes(); err != nil || len(got) != 1 || got["a"] != int64(len("own")) {
		t.Errorf("got %v, %v; want only the blob own of a", got, err)
	}
}
