package centre

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// upgraded gives the rollout base a history of release 1.3.0, which selects the last tag.
func (w world) upgraded(imported, last string) {
	w.setRollout("base", fmt.Sprintf(`"images":[{"repository":"app","tags":[%q]}]`, last))
	w.releaseAs("import", imported+" "+last)
	h := w.base().history
	h.ByBuildDate = false
	w.must(historyKind.Put(w.t.Context(), w.Meta, "", "base", h))
	w.setRollout("base", `"images":[`+newestOne+`]`)
}

// warns checks a part of the warning of the rollout base. "" means that there must be none.
func (w world) warns(want string) {
	w.t.Helper()
	all, err := w.Rollouts(w.t.Context(), "base")
	w.must(err)
	if got := all.Rollouts[0].Warning; !strings.Contains(got, want) || want == "" && got != "" {
		w.t.Errorf("the warning is %q, want %q", got, want)
	}
}

func TestAChangeByTheUpgradeWaitsForAResume(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.upgraded("b-10", "b-9")
		w.sends("b-9 Waiting")
		w.warns("app +b-10 -b-9")
		w.releaseAs("import", "b-1")
		w.must(w.pin(api.PinSet, ""))
		w.must(w.pin(api.PinClear, ""))
		w.sends("b-9 Waiting")
		w.setPaused(false)
		w.sends("b-10")
		w.warns("")
	})
}

func TestAPushAfterTheUpgradeNeedsNoResume(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.upgraded("b-10", "b-9")
		w.release("b-11")
		w.sends("b-11")
	})
}

func TestImportsAfterTheUpgradeNeedNoResume(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.upgraded("b-1", "b-2")
		w.sends("b-2")
		w.releaseAs("import", "b-10,b-9")
		w.sends("b-10")
	})
}

func TestARolloutWarnsIfOnlyTheArrivalDecides(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.releaseAs("import", "blue")
		w.warns("")
		w.releaseAs("import", "green")
		w.sends("green")
		w.warns("app:green is selected, but blue may be newer")
		w.release("red")
		w.warns("")
	})
}

// importUnreadable imports an image whose configuration cannot be read until the result is set.
func (w world) importUnreadable(tag meta.Tag) *atomic.Bool {
	var readable atomic.Bool
	w.dates = newest.NewDates(w.Meta.DB, func(context.Context, digest.Digest) (io.ReadSeekCloser, error) {
		if !readable.Load() {
			return nil, blobstore.ErrUnavailable
		}
		return struct {
			io.ReadSeeker
			io.Closer
		}{strings.NewReader("{}"), io.NopCloser(nil)}, nil
	})
	ctx, config := w.t.Context(), digest.FromString("{}")
	payload := fmt.Appendf(nil, `{"config":{"mediaType":%q,"digest":%q,"size":2}}`, ocispec.MediaTypeImageConfig, config)
	w.must(w.Meta.LinkBlob(ctx, "app", config, 2, "import"))
	w.must(w.Meta.PutManifest(ctx, meta.PutManifest{
		Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
		Blobs: []digest.Digest{config}, Tags: []meta.Tag{tag}, Actor: "import",
	}))
	return &readable
}

func TestAnUnreadableDateThatCannotMatterDoesNotStallARollout(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.releaseAs("import", "b-2")
		w.importUnreadable("b-1")
		w.sends("b-2")
		w.importUnreadable("b-3")
		w.sends("b-2 Degraded")
		w.release("fix")
		w.sends("fix")
	})
}

func TestAnUnreadableDateStallsARolloutUntilItIsReadable(t *testing.T) {
	withRollout(t, newestOne, func(w world) {
		w.release("blue")
		ctx, readable := w.t.Context(), w.importUnreadable("green")
		w.sends("blue Degraded")
		ended := make(chan error)
		go func() { ended <- w.Lead(ctx) }()
		w.t.Cleanup(func() { w.must(<-ended) })
		wait.For(ctx, time.Minute)
		readable.Store(true)
		wait.For(ctx, time.Minute)
		if got := w.base().images[0].Tag; got != "green" {
			w.t.Errorf("the rollout still sends %s", got)
		}
	})
}
