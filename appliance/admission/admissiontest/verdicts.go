package admissiontest

import (
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Unblock deletes the block of an image.
func Unblock(t testing.TB, store *meta.Store, d digest.Digest) {
	t.Helper()
	if err := store.DeleteResource(t.Context(), resource.BlockKind, "", resource.BlockName(d)); err != nil {
		t.Fatal(err)
	}
}

// Gate replaces the gate, without a Scanner.
func Gate(t testing.TB, store *meta.Store, patterns ...string) {
	t.Helper()
	if err := store.SetGate(t.Context(), patterns, meta.Resource{}); err != nil {
		t.Fatal(err)
	}
}

// Judge stores the verdict of a manifest. An empty failure is a pass.
func Judge(t testing.TB, store *meta.Store, repo meta.RepoName, d digest.Digest, failure string) {
	t.Helper()
	if err := store.SetVerdicts(t.Context(), []meta.Verdict{{Repo: repo, Digest: d, Failure: failure}}); err != nil {
		t.Fatal(err)
	}
}
