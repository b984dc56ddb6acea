// Package admissiontest blocks images for tests.
package admissiontest

import (
	"encoding/json"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Block stores one block with the reason "incident". The first digest is the image, and the others are its platforms.
func Block(t testing.TB, store *meta.Store, digests ...digest.Digest) {
	t.Helper()
	b := resource.NewBlock(resource.BlockSpec{Digest: digests[0], Platforms: digests[1:], Reason: "incident"})
	doc, err := json.Marshal(b)
	if err == nil {
		_, err = store.PutResource(t.Context(), meta.Resource{Kind: resource.BlockKind, Name: b.Name, Doc: doc})
	}
	if err != nil {
		t.Fatal(err)
	}
}
