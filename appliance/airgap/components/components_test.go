package components_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/components"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// The release is unreadable, so the guard fails as soon as it sees it.
func TestAGuardSeesAReleaseArriveInASkippedRepository(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, ctx, config := metatest.Open(t), t.Context(), digest.FromString("{}")
		blob := fmt.Sprintf(`{"mediaType":%q,"digest":%q,"size":2}`, ocispec.MediaTypeImageConfig, config)
		payload := fmt.Appendf(nil, `{"schemaVersion":2,"config":%s,"layers":[%s]}`, blob, blob)
		push := func(tag meta.Tag) {
			err := errors.Join(store.LinkBlob(ctx, "app", config, 2, "ann"), store.PutManifest(ctx, meta.PutManifest{
				Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
				Tags: []meta.Tag{tag}, Blobs: []digest.Digest{config}, Actor: "ann",
			}))
			if err != nil {
				t.Fatal(err)
			}
		}
		open := func(context.Context, digest.Digest) (io.ReadSeekCloser, error) { return nil, io.ErrUnexpectedEOF }
		guard := components.New(store.DB, open).Guard(keep.Search{})

		push("latest")
		if _, err := guard(ctx); err != nil {
			t.Fatal(err)
		}

		push("4.20.1-x86_64")
		for range 2 {
			if _, err := guard(ctx); !errors.Is(err, api.ErrConflict) {
				t.Errorf("error %v, want that the release cannot be read", err)
			}
		}
	})
}
