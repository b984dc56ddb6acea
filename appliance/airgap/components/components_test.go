package components_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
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

func TestASearchAfterAChangeReadsNoOtherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const repositories, nameBytes = 500, 200
		store, payload := metatest.Open(t), []byte(`{"schemaVersion":2}`)
		push := func(n int) {
			err := store.PutManifest(t.Context(), meta.PutManifest{
				Repo:   meta.RepoName(fmt.Sprint(strings.Repeat("a", nameBytes), n)),
				Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		guard := components.New(store.DB, nil).Guard(keep.Search{})
		search := func() (allocated uint64) {
			var before, after runtime.MemStats
			synctest.Wait()
			runtime.ReadMemStats(&before)
			if _, err := guard(t.Context()); err != nil {
				t.Fatal(err)
			}
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}

		for n := range repositories {
			push(n)
		}
		search()
		push(repositories)
		if allocated := search(); allocated > repositories*nameBytes/2 {
			t.Errorf("the search has allocated %d bytes, and all names have %d", allocated, repositories*nameBytes)
		}
	})
}
