package meta_test

import (
	"errors"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestLimitedImportsAndCopiesMeetTheQuota(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	part := w.push(image("other/app", "part", nil, "one", "two", "three")) // 10 bytes each
	index := manifest("other/app", "index", []meta.Tag{"v1"})
	index.Manifests = []digest.Digest{part}
	w.push(index)
	copied := meta.FollowTag{Repo: "team/copy", Tag: "v1", Digest: index.Digest, From: "other/app", Limited: true}
	imported := foreign("team/app", "far", "v1", "far away")
	imported.Limited = true
	for _, c := range []struct {
		name  string
		needs int64
		do    func() error
	}{
		{"import", int64(len(imported.Payload)) + imported.Blobs[0].Size, func() error { return w.Import(ctx, imported) }},
		{"copy", int64(2*len(index.Payload)-len("x")) + 30, func() error { return w.FollowTag(ctx, copied) }},
	} {
		used, err := w.QuotaUsage(meta.Quota{Namespace: "team"})
		w.must(err)
		w.must(w.SetQuotas(ctx, []meta.Quota{{Name: "q", Namespace: "team", Bytes: used.Bytes + c.needs - 1}}, "root"))
		if full, is := errors.AsType[*meta.QuotaError](c.do()); !is || full.Asked != c.needs {
			t.Errorf("%s with a byte too few: %v, want a refusal of %d bytes", c.name, full, c.needs)
		}
		w.must(w.SetQuotas(ctx, []meta.Quota{{Name: "q", Namespace: "team", Bytes: used.Bytes + c.needs}}, "root"))
		w.must(c.do())
		w.must(c.do()) // the repository has it, so it needs no room
	}
	w.must(w.Import(ctx, foreign("team/cache", "cached", "v1", "not limited")))
}

// A base layer can be in more repositories than a search for its origins reads.
func TestARepositoryFindsItsOwnClaimAmongMany(t *testing.T) {
	w := newWorld(t)
	for i := range 1001 {
		w.blob(repoName(i), "base")
	}
	w.must(w.Import(t.Context(), foreign("last", "image", "v1", "base")))
	if c, _, err := w.RemoteBlob("last", digest.FromString("base")); err != nil || !c.Remote {
		t.Errorf("the claim is %+v (%v), want one that is not fetched", c, err)
	}
}
