package cache_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestReadingOneLayerFetchesTheRestOfItsImage(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.far.put("1", "a", "b", "c")
		w.far.put("2", "d")
		w.must(w.cache.Manifest(w.request(), app, "1", ""))
		w.must(w.cache.Manifest(w.request(), app, "2", ""))
		w.wantStored("")
		w.read("b")
		w.wantStored("abc")
	})
}

func TestADownloadThatIsNotStoredFails(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.far.put("1", "a")
		w.must(w.cache.Manifest(w.request(), app, "1", ""))
		w.disk.broken.Store(true)
		w.takes(30*time.Second, func() {
			err := w.cache.Download(w.t.Context(), app, digestOf("a"), remote.ForClient, io.Discard)
			if err == nil || !strings.Contains(err.Error(), "downloaded but not stored") {
				w.t.Errorf("got %v", err)
			}
		})
		w.disk.broken.Store(false)
		w.must(w.cache.Download(w.t.Context(), app, digestOf("a"), remote.ForClient, io.Discard))
		w.wantStored("a")
	})
}

// A shared transfer is recorded only for the repository that began it.
func TestADownloadEndsWithTheTransferOfAnotherRepository(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.far.put("1", "a")
		w.must(w.cache.Manifest(w.request(), app, "1", ""))
		first, _, err := w.meta.RemoteBlob(app, digestOf("a"))
		w.must(err)
		w.must(w.meta.Import(w.t.Context(), meta.Import{
			Repo: "second", Digest: digest.FromString("{}"), Payload: []byte("{}"), MediaType: ocispec.MediaTypeImageManifest,
			Blobs: []meta.ImportedBlob{{Digest: first.Digest, Size: first.Size}}, Origin: first.Origin,
		}))
		w.disk.broken.Store(true)
		second := make(chan error)
		go func() {
			second <- w.cache.Download(w.t.Context(), "second", first.Digest, remote.ForClient, io.Discard)
		}()
		w.pass(time.Second)
		w.disk.broken.Store(false)
		w.must(w.cache.Download(w.t.Context(), app, first.Digest, remote.ForClient, io.Discard))
		w.must(<-second)
	})
}

func TestTheRateOfALinkHoldsUntilItIsRemoved(t *testing.T) {
	inWorld(t, resource.Upstream{Link: &resource.Link{Rate: layerSize / 10}}, func(w *world) {
		w.far.put("1", "a")
		w.must(w.cache.Manifest(w.request(), app, "1", ""))
		began := time.Now()
		w.must(w.cache.Download(w.t.Context(), app, digestOf("a"), remote.ForClient, io.Discard))
		if took := time.Since(began); took < 8*time.Second || took > 10*time.Second { // the first second comes at once
			w.t.Errorf("the layer took %v, want about 9 s", took)
		}
		w.objects.set(resource.Upstream{})
		w.takes(0, func() { w.pull("b") })
	})
}

func TestASpentBudgetStaysSpentAfterARestart(t *testing.T) {
	inWorld(t, resource.Upstream{Link: &resource.Link{Monthly: layerSize, Strict: true}}, func(w *world) {
		w.pull("a")
		w.stop()
		w.start()
		w.far.put("2", "b")
		if _, err := w.refresh("2"); !errors.Is(err, remote.ErrSpent) {
			w.t.Errorf("after the restart: %v, want ErrSpent", err)
		}
	})
}

func TestTheStatusNamesAMirrorUntilItWorksAgain(t *testing.T) {
	inWorld(t, resource.Upstream{Mirror: []resource.Mirror{{Repository: "org/app"}}}, func(w *world) {
		w.cache.NoteMirror(w.t.Context(), app, errors.New("no such repository"))
		w.stop()
		w.start()
		if got := w.cache.UpstreamStatus()[0].Failing; !slices.Equal(got, []string{"org/app: no such repository"}) {
			w.t.Errorf("after a failure: %q", got)
		}
		w.cache.NoteMirror(w.t.Context(), app, nil)
		if got := w.cache.UpstreamStatus()[0].Failing; got != nil {
			w.t.Errorf("after a success: %q", got)
		}
	})
}

func TestNodesShareTheFetchingUnlessALinkHasLimits(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		for _, name := range []string{"a", "b", "c"} {
			_, err := w.meta.PutNode(w.t.Context(), meta.Node{Server: name, Name: name, Level: meta.Level}, "test")
			w.must(err)
		}
		fetchers := func() (all []string) {
			for n := range 30 {
				all = append(all, w.cache.Node(w.t.Context(), meta.RepoName(fmt.Sprint(app, n))))
			}
			slices.Sort(all)
			return slices.Compact(all)
		}
		if got := fetchers(); len(got) != 3 {
			w.t.Errorf("the nodes %q fetch, want all three", got)
		}
		first := []string{cluster.UploadNode(meta.FirstNode)}
		w.nodes.silent.Store(true)
		if got := fetchers(); !slices.Equal(got, first) {
			w.t.Errorf("while the others are silent, the nodes %q fetch, want this one", got)
		}
		w.nodes.silent.Store(false)
		w.objects.set(resource.Upstream{Link: &resource.Link{Rate: 1000}})
		if got := fetchers(); !slices.Equal(got, first) {
			w.t.Errorf("over a limited link, the nodes %q fetch, want the leader", got)
		}
	})
}

func TestABlobThatIsRecordedDuringAFailedDownloadIsServed(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.far.put("a", "a")
		w.must(w.cache.Manifest(w.request(), app, "a", ""))
		w.far.answer(time.Second, http.StatusNotFound)
		opened := make(chan error, 1)
		go func() {
			_, err := w.cache.OpenClaimed(w.t.Context(), app, digestOf("a"))
			opened <- err
		}()
		w.pass(time.Second / 2)
		w.disk.blobs.Store(digestOf("a"), layer("a"))
		w.must(w.meta.FetchedBlob(w.t.Context(), app, digestOf("a"), layerSize))
		w.must(<-opened)
	})
}

// claimElsewhere gives the cache of another repository of the upstream an image with one layer.
func (w *world) claimElsewhere(name string) meta.RepoName {
	const other = "up/org/other"
	w.far.put(name, name)
	w.must(w.cache.Manifest(w.request(), other, meta.Tag(name), ""))
	w.far.requests()
	return other
}

func TestACompletionSharesALayerOnlyIfItsUpstreamHasIt(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.pull("a")
		other := w.claimElsewhere("a")
		w.far.answer(0, http.StatusNotFound)
		err := w.cache.Complete(w.t.Context(), other, digestOf("a"), false)
		if b, _ := w.meta.Blob(other, digestOf("a")); err == nil || !b.Remote {
			w.t.Errorf("the repository has a layer that its upstream lacks: %v", err)
		}
		w.far.requests()
		w.must(w.cache.Complete(w.t.Context(), other, digestOf("a"), false))
		if b, _ := w.meta.Blob(other, digestOf("a")); b.Remote || w.far.requests() != 1 {
			w.t.Error("one request has not shared the layer")
		}
	})
}

func TestACompletionKeepsToTheLimits(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.objects.set(resource.Upstream{Link: &resource.Link{Monthly: 10 * layerSize}})
		w.pull("a")
		other := w.claimElsewhere("a")
		w.claimElsewhere("b")
		refused := func(why, layer string, download bool) {
			if err := w.cache.Complete(w.t.Context(), other, digestOf(layer), download); err == nil || w.far.requests() > 0 {
				w.t.Errorf("%s: the upstream was contacted for %s: %v", why, layer, err)
			}
		}
		refused("without a download", "b", false)
		w.disk.unsure.Store(true)
		w.disk.room.Store(1)
		refused("on a full disk", "b", true)
		w.disk.room.Store(0)
		for why, up := range map[string]resource.Upstream{
			"offline": {Offline: true}, "beyond the budget": {Link: &resource.Link{Monthly: 1}},
		} {
			w.objects.set(up)
			refused(why, "a", true)
			refused(why, "b", true)
		}
		w.objects.set(resource.Upstream{Link: &resource.Link{Rate: layerSize / 10}})
		w.pass(2 * time.Second) // clients go first
		began := time.Now()
		w.must(w.cache.Complete(w.t.Context(), other, digestOf("b"), true))
		if took := time.Since(began); took < 8*time.Second {
			w.t.Errorf("the layer took %v, want about 9 s", took)
		}
		w.wantStored("ab")
	})
}
