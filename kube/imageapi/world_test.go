package imageapi_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imageapi"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
	"skerry.dev/skerry/meta/tagmove"
)

// A world is the metadata of a registry with the resources of the image API.
type world struct {
	*meta.Store
	t   testing.TB
	dir string
	api *imageapi.API
	by  map[string]apiserver.Resource

	readOnly atomic.Bool
	holds    atomic.Bool  // imports fail with a heldError
	imports  atomic.Int64 // how often an image was imported

	mu    sync.Mutex // guards the rest
	clock time.Time
	tick  time.Duration // how far each look moves the clock
	blobs map[digest.Digest][]byte
	quay  map[string]string // names of images, by their tags at quay.test/acme/app
}

func newWorld(t testing.TB) *world {
	t.Helper()
	w := &world{
		t: t, by: map[string]apiserver.Resource{},
		clock: time.Now().Add(-time.Hour).Truncate(time.Second), blobs: map[digest.Digest][]byte{},
		quay: map[string]string{}, tick: time.Second,
	}
	w.dir = t.TempDir()
	w.open()
	t.Cleanup(func() { metatest.Close(t, w.DB) })
	return w
}

// restart stops and starts the registry.
func (w *world) restart() {
	w.t.Helper()
	metatest.Close(w.t, w.DB)
	w.open()
}

func (w *world) open() {
	w.t.Helper()
	db, err := meta.OpenDB(meta.DBConfig{Dir: w.dir})
	w.must(err)
	w.Store = meta.NewStore(db, &metatest.Log{DB: db}, meta.StoreConfig{Now: w.now})
	w.api = w.node()
	for _, r := range w.api.Resources() {
		w.by[r.Name] = r
	}
}

// node returns the API of one more node.
func (w *world) node() *imageapi.API {
	return imageapi.New(imageapi.Config{
		Meta: w.Store, Log: slog.New(slog.DiscardHandler), Host: func() string { return "registry.test" }, Blob: w.blob,
		Confirm:  func(context.Context) error { return errors.New("there is no leader, and reads go on") },
		ReadOnly: func() bool { return w.readOnly.Load() },
		Images:   images{w}, Upstreams: upstreams{w},
		Lead: func(ctx context.Context, jobs ...func(context.Context) error) error { return jobs[0](ctx) },
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// ctx returns the context of a request from an administrator.
func (w *world) ctx() context.Context { return apiserver.WithUser(w.t.Context(), user("*")) }

// now is a minute later at each call.
func (w *world) now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clock = w.clock.Add(w.tick)
	return w.clock
}

func (w *world) blob(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, ok := w.blobs[d]
	if !ok {
		return nil, errors.New("blob not found")
	}
	return b, nil
}

// push stores an image with one layer, and sets tags to it. Its content follows from its name.
func (w *world) push(repo meta.RepoName, name string, tags ...meta.Tag) digest.Digest {
	w.t.Helper()
	m := w.manifest(w.t.Context(), repo, name)
	m.Tags, m.Actor = tags, "alice"
	w.must(w.PutManifest(w.t.Context(), m))
	return m.Digest
}

// manifest returns an image whose blobs the repository has.
func (w *world) manifest(ctx context.Context, repo meta.RepoName, name string) meta.PutManifest {
	w.t.Helper()
	config := ocitest.Config(fmt.Sprintf(`{"architecture":"arm64","os":"linux","config":{"Labels":{"name":%q}}}`, name))
	layer := ocitest.NewBlob(ocispec.MediaTypeImageLayer, name)
	layer.Size = 1000
	image := ocitest.New(config, layer)
	w.mu.Lock()
	w.blobs[config.Digest] = config.Content
	w.mu.Unlock()
	for _, b := range image.Blobs {
		w.must(w.LinkBlob(ctx, repo, b.Digest, b.Size, "alice"))
	}
	return meta.PutManifest{
		Repo: repo, Digest: image.Digest, MediaType: image.MediaType, Payload: image.Payload,
		Blobs: []digest.Digest{config.Digest, layer.Digest},
	}
}

// get returns an object as T.
func get[T any](w *world, resource, namespace, name string) *T {
	w.t.Helper()
	o, err := w.by[resource].Get(w.ctx(), apiserver.Key{Namespace: namespace, Name: name})
	if err != nil {
		w.t.Fatalf("get %s %s/%s: %v", resource, namespace, name, err)
	}
	return any(o).(*T)
}

// put stores what change makes of an object, and returns it as T.
func put[T any](w *world, resource, namespace, name string, change func(old *T) *T) (o *T, created bool, err error) {
	w.t.Helper()
	obj, created, err := w.by[resource].Update(w.ctx(), apiserver.Key{Namespace: namespace, Name: name},
		func(old runtime.Object) (runtime.Object, error) {
			before, _ := any(old).(*T)
			return any(change(before)).(runtime.Object), nil
		}, apiserver.WriteOptions{})
	if err == nil {
		o = any(obj).(*T)
	}
	return o, created, err
}

// list returns a list as T.
func list[T any](ctx context.Context, w *world, resource, namespace string, o apiserver.ListOptions) *T {
	w.t.Helper()
	all, err := w.by[resource].List(ctx, namespace, o)
	if err != nil {
		w.t.Fatalf("list %s in %q: %v", resource, namespace, err)
	}
	return any(all).(*T)
}

// reason returns the reason of an error of the API, or "" without an error.
func reason(err error) metav1.StatusReason {
	if err == nil {
		return ""
	}
	return apierrors.ReasonForError(err)
}

// A user may do everything in the repositories that begin with it, or everywhere as "*".
type user string

func (u user) String() string { return "user " + string(u) }

func (u user) Groups() []string { return nil }

func (u user) Allow(_ context.Context, _ apiserver.Verb, repo string) error {
	if u == "*" || strings.HasPrefix(repo, string(u)) {
		return nil
	}
	return apiserver.ErrForbidden
}

// images changes the images of a world, as the registry does it for a user.
type images struct{ *world }

// Tag implements [imageapi.Images].
func (w images) Tag(ctx context.Context, source, target string) error {
	from, d, _ := strings.Cut(source, "@")
	repo, tag, _ := strings.Cut(target, ":")
	if err := apiserver.UserFrom(ctx).Allow(ctx, apiserver.VerbUpdate, repo); err != nil {
		return err
	}
	return w.FollowTag(ctx, meta.FollowTag{
		Repo: meta.RepoName(repo), Tag: meta.Tag(tag), Digest: digest.Digest(d), From: meta.RepoName(from), Actor: "alice",
	})
}

// Delete implements [imageapi.Images].
func (w images) Delete(ctx context.Context, name string) error {
	repo, tag, one := strings.Cut(name, ":")
	if tag == "locked" {
		return fmt.Errorf("%w: the tag is protected", meta.ErrConflict)
	}
	held, err := w.StoredManifests(meta.RepoName(repo), false)
	for _, m := range held {
		if err == nil && (!one || slices.Equal(m.Tags, []meta.Tag{meta.Tag(tag)})) {
			err = w.DeleteManifest(ctx, meta.RepoName(repo), m.Digest, "alice")
		} else if err == nil && slices.Contains(m.Tags, meta.Tag(tag)) {
			err = w.DeleteTag(ctx, meta.RepoName(repo), meta.Tag(tag), "alice")
		}
	}
	return err
}

// upstreams has the images of the registry quay.test.
type upstreams struct{ *world }

// has sets a tag at quay.test/acme/app to an image, or deletes it if name is empty.
func (w *world) has(tag, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.quay[tag] = name; name == "" {
		delete(w.quay, tag)
	}
}

// MayImport implements [imageapi.Upstreams].
func (upstreams) MayImport(repository string) bool { return repository == "quay.test/free/app" }

// CheckAccess implements [imageapi.Upstreams].
func (upstreams) CheckAccess(context.Context, meta.RepoName, imageapi.Source) error { return nil }

// ImportMode implements [imageapi.Upstreams].
func (upstreams) ImportMode() string { return "Legacy" }

// Tags implements [imageapi.Upstreams].
func (w upstreams) Tags(_ context.Context, repository string) ([]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if repository != "quay.test/acme/app" {
		return nil, meta.ErrNotFound
	}
	return slices.Collect(maps.Keys(w.quay)), nil
}

func (w upstreams) find(ctx context.Context, image string, repo meta.RepoName) (m meta.PutManifest, err error) {
	w.mu.Lock()
	name, ok := w.quay[strings.TrimPrefix(image, "quay.test/acme/app:")]
	w.mu.Unlock()
	if !ok {
		return m, fmt.Errorf("%w: quay.test has no such image", meta.ErrNotFound)
	}
	return w.manifest(ctx, repo, name), nil
}

// Digest implements [imageapi.Upstreams].
func (w upstreams) Digest(ctx context.Context, image string) (digest.Digest, error) {
	m, err := w.find(ctx, image, "tmp")
	return m.Digest, err
}

// Find implements [imageapi.Upstreams].
func (w upstreams) Find(ctx context.Context, image string) (meta.Manifest, error) {
	m, err := w.find(ctx, image, "tmp")
	return meta.Manifest{Digest: m.Digest, MediaType: m.MediaType, Payload: m.Payload}, err
}

// Import implements [imageapi.Upstreams].
func (w upstreams) Import(ctx context.Context, i imageapi.Import) (digest.Digest, error) {
	tag, actor := i.Tag, i.Actor
	m, err := w.find(ctx, i.Image, i.Repo)
	history, _ := w.History(i.Repo, tag)
	if tagmove.Decide(tagmove.Request{Transfer: i.Transfer, Next: m.Digest, History: history}) != tagmove.Move {
		return "", tagmove.ErrKept
	}
	w.imports.Add(1)
	if w.holds.Load() {
		return "", heldError{w.world}
	}
	if err == nil {
		m.Tags, m.Actor = []meta.Tag{tag}, actor+": import"
		err = w.PutManifest(ctx, m)
	}
	return m.Digest, err
}
