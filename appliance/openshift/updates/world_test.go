package updates_test

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/appliance/openshift/updates/updatestest"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const (
	home       = releasetest.Repository
	components = releasetest.ComponentRepository
	channel    = "stable-4.20"
	graphPath  = updates.Prefix + "graph?channel=" + channel
)

// A world is a service with real metadata, and with blobs in memory.
type world struct {
	*updates.Service
	t      testing.TB
	meta   *meta.Store
	blobs  map[digest.Digest][]byte
	key    *releasetest.Key
	spec   resource.UpdateGraphSpec
	data   releasetest.Image
	broken error // of each read
	reads  int
	slow   time.Duration // of each read
	wait   int           // seconds that a client must wait
}

func newWorld(t testing.TB) *world {
	t.Helper()
	w := &world{t: t, meta: metatest.Open(t), blobs: map[digest.Digest][]byte{}, key: releasetest.NewKey(t)}
	w.spec = resource.UpdateGraphSpec{Repositories: []string{home}, Keys: []string{w.key.Public}}
	w.restart()
	return w
}

// restart makes the service forget all that it has read.
func (w *world) restart() {
	w.Service = updates.New(updates.Config{
		Meta: w.meta.DB, Log: slog.New(slog.DiscardHandler), Admit: func(*http.Request) int { return w.wait },
		Now: func() time.Time { return time.Date(2026, time.August, 22, 12, 0, 0, 0, time.UTC) },
		Stat: func(_ context.Context, d digest.Digest) (blobstore.Info, error) {
			if w.blobs[d] == nil {
				return blobstore.Info{}, blobstore.ErrNotFound
			}
			return blobstore.Info{}, nil
		},
		Read: func(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
			if w.reads++; w.slow > 0 {
				<-time.After(w.slow)
			}
			return w.blobs[d], w.broken
		},
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) push(repo meta.RepoName, tag string, i releasetest.Image) releasetest.Image {
	w.t.Helper()
	for _, b := range i.Blobs {
		w.blobs[digest.FromBytes(b)] = b
		w.must(w.meta.LinkBlob(w.t.Context(), repo, digest.FromBytes(b), int64(len(b)), "test"))
	}
	refs := manifest.Stored(i.Manifest).References()
	put := meta.PutManifest{
		Repo: repo, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Manifest, Actor: "test",
		Blobs: refs.Blobs, Manifests: refs.Manifests, Subject: refs.Subject, ArtifactType: refs.ArtifactType,
	}
	if tag != "" {
		put.Tags = []meta.Tag{meta.Tag(tag)}
	}
	w.must(w.meta.PutManifest(w.t.Context(), put))
	return i
}

func (w *world) delete(repo meta.RepoName, i releasetest.Image) {
	w.t.Helper()
	w.must(w.meta.DeleteManifest(w.t.Context(), repo, i.Digest, "test"))
}

// sign pushes a GPG signature of an image.
func (w *world) sign(repo meta.RepoName, key *releasetest.Key, i releasetest.Image) releasetest.Image {
	w.t.Helper()
	return w.push(repo, "", releasetest.Of(payload.Signature(i.Descriptor, key.Sign(w.t, i.Digest))))
}

// A published is a release with its GPG signature.
type published struct {
	releasetest.Release
	signature releasetest.Image
}

// publish pushes a release with its components, as a bundle does.
func (w *world) publish(s releasetest.Spec) published {
	w.t.Helper()
	return w.publishIn(home, components, s)
}

// publishIn pushes a release with its components. The key in the release signs it, or else the key of the world.
func (w *world) publishIn(repo, parts meta.RepoName, s releasetest.Spec) published {
	w.t.Helper()
	r := releasetest.New(w.t, s)
	for _, c := range r.Components {
		w.push(parts, "", c)
	}
	w.push(repo, s.Version+"-"+r.Spec.Architecture, r.Image)
	return published{r, w.sign(repo, cmp.Or(s.Key, w.key), r.Image)}
}

func follows(version string, previous ...string) releasetest.Spec {
	return releasetest.Spec{Version: version, Previous: previous}
}

// pushData pushes graph data whose channel has the versions.
func (w *world) pushData(more map[string]string, versions ...string) releasetest.Image {
	w.t.Helper()
	archive := releasetest.GraphData(w.t, map[string][]string{channel: versions}, more)
	return w.push(payload.GraphDataRepository, payload.GraphDataTag, releasetest.Of(payload.GraphData(archive)))
}

// turnOn pushes graph data with the versions 4.20.1 to 4.20.5, and applies the object.
func (w *world) turnOn(more map[string]string) {
	w.t.Helper()
	w.data = w.pushData(more, "4.20.1", "4.20.2", "4.20.3", "4.20.4", "4.20.5")
	w.apply()
}

func (w *world) apply() {
	w.t.Helper()
	w.spec.GraphData = payload.GraphDataRepository + "@" + w.data.Digest.String()
	doc, err := json.Marshal(resource.UpdateGraphObject{Spec: w.spec})
	w.must(err)
	_, err = w.meta.PutResource(w.t.Context(), meta.Resource{Kind: resource.UpdateGraphKind, Name: "cluster", Doc: doc})
	w.must(err)
}

// RoundTrip implements [http.RoundTripper], without a network.
func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	w.ServeHTTP(answer, r)
	return answer.Result(), nil
}

func (w *world) get(path string, accept ...string) *httptest.ResponseRecorder {
	answer, r := httptest.NewRecorder(), httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, path, nil)
	r.Header["Accept"] = accept
	w.ServeHTTP(answer, r)
	return answer
}

func (w *world) ask(architecture, version string) (updatestest.Offer, error) {
	const upstream = "https://registry.test:5000" + updates.Prefix + "graph"
	return updatestest.Ask(w.t.Context(), &http.Client{Transport: w}, upstream, channel, architecture, version)
}

// offered returns the recommended updates for a cluster.
func (w *world) offered(architecture, version string) string {
	w.t.Helper()
	offer, err := w.ask(architecture, version)
	w.must(err)
	return strings.Join(offer.Updates, " ")
}

// later lets 10 s pass in a bubble of synctest.
func later() { <-time.After(10 * time.Second) }
