package edit_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A failingCache gets this status for each blob.
type failingCache int

func (failingCache) Asks(meta.RepoName) bool { return true }

func (c failingCache) Download(context.Context, meta.RepoName, digest.Digest, remote.Priority, io.Writer) error {
	return &remote.Error{From: "up.test/app", Status: int(c)}
}

// withRemoteSBOM returns an Editor for a registry in which app:1 has an SBOM whose blob is still upstream.
func withRemoteSBOM(t *testing.T) (*edit.Editor, digest.Digest) {
	t.Helper()
	store := metatest.Open(t)
	var noBlobs struct{ registry.Blobs }
	h, err := registry.Handler(t.Context(), registry.Config{Meta: store, Blobs: noBlobs, Secret: "a secret"})
	if err != nil {
		t.Fatal(err)
	}
	image, config := ocitest.Index(), ocitest.Config("{}")
	sbom := ocitest.NewFrom(ocispec.Manifest{Subject: &image.Descriptor}, config)
	for _, i := range []meta.Import{{Tag: "1", MediaType: image.MediaType, Payload: image.Payload}, {
		MediaType: sbom.MediaType, Payload: sbom.Payload, Subject: image.Digest,
		Blobs: []meta.ImportedBlob{{Digest: config.Digest, Size: config.Size}},
	}} {
		i.Repo, i.Actor = "app", "import"
		i.Digest = digest.FromBytes(i.Payload)
		i.Origin = meta.Origin{Name: "up.test/app", Via: "app"}
		if err := store.Import(t.Context(), i); err != nil {
			t.Fatal(err)
		}
	}
	return edit.New(edit.Config{
		Meta: store, Registry: h, Log: slog.New(slog.DiscardHandler), Auth: permissive{},
		Confirm: func(context.Context) error { return nil },
	}), sbom.Digest
}

func TestACopyLeavesOutOnlyABlockedAttachment(t *testing.T) {
	e, sbom := withRemoteSBOM(t)
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
	for _, status := range []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusPreconditionFailed} {
		e.Cache = failingCache(status)
		copied, err := e.CopyImage(r, api.CopyRequest{Source: "app:1", Target: "copy"})
		_, untagged := e.Meta.ResolveTag("copy", "1")
		named := len(copied.Lacking) == 1 && strings.HasPrefix(copied.Lacking[0], sbom.String())
		want := status == http.StatusPreconditionFailed
		if (err == nil) != want || (untagged == nil) != want || named != want {
			t.Errorf("after %d: error %v, tag %v, lacking %q", status, err, untagged, copied.Lacking)
		}
	}
}

// blockingOrigins has an upstream that blocks one referrer of each manifest.
type blockingOrigins struct {
	registry.Origins
	referrer digest.Digest
}

func (blockingOrigins) Asks(meta.RepoName) bool    { return true }
func (blockingOrigins) IsShort(meta.RepoName) bool { return false }

func (o blockingOrigins) Refer(*http.Request, meta.RepoName, digest.Digest) error {
	return registry.BlockedReferrersError{o.referrer}
}

func TestACopyNamesAReferrerThatTheCacheCannotGet(t *testing.T) {
	e, _ := withRemoteSBOM(t)
	origins := blockingOrigins{referrer: digest.FromString("blocked")}
	var noBlobs struct{ registry.Blobs }
	lists, err := registry.Handler(t.Context(), registry.Config{
		Meta: e.Meta, Blobs: noBlobs, Secret: "a secret", Origins: origins,
	})
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", e.Registry)
	mux.Handle("/v2/app/referrers/", lists)
	e.Registry = mux
	e.Cache = failingCache(http.StatusPreconditionFailed)
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
	copied, err := e.CopyImage(r, api.CopyRequest{Source: "app:1", Target: "copy"})
	if err != nil || !strings.Contains(strings.Join(copied.Lacking, " "), origins.referrer.String()) {
		t.Errorf("the copy lacks %q: %v", copied.Lacking, err)
	}
}
