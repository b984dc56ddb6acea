package scans_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/scans"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const plenty = 1 << 40

var (
	admin  = api.Viewer{Admin: true}
	spring = advisory{"CVE-1", "spring", scan.Critical, "2"}
	bash   = advisory{"CVE-2", "bash", scan.Low, ""}
)

// A world is a registry with a fake worker.
type world struct {
	testing.TB
	store   *meta.Store
	worker  fakeWorker
	cfg     scans.Config // for the next start
	service *scans.Service
	stop    func()

	batchMax int // for the next start; 0 means the default

	blobs     sync.Map // strings by their digest
	spec      atomic.Pointer[resource.ScannerSpec]
	specReads atomic.Int64
	room      atomic.Int64
}

type blobReader struct{ *strings.Reader }

func (blobReader) Close() error { return nil }

func newWorld(t testing.TB) *world {
	w := &world{TB: t, store: metatest.Open(t), stop: func() {}}
	w.room.Store(plenty)
	w.cfg = scans.Config{
		Node: "a", Version: "1", Dir: filepath.Join(t.TempDir(), "scans"), Log: slog.New(slog.DiscardHandler),
		Meta: w.store, Worker: &w.worker, Now: time.Now, Resolve: catalog.New(catalog.Config{Meta: w.store}).Resolve,
		Spec: func() (resource.ScannerSpec, error) {
			w.specReads.Add(1)
			if spec := w.spec.Load(); spec != nil {
				return *spec, nil
			}
			return resource.ScannerSpec{}, api.ErrNoScanner
		},
		Open: func(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
			if text, is := w.blobs.Load(d); is {
				return blobReader{strings.NewReader(text.(string))}, nil
			}
			return nil, blobstore.ErrNotFound
		},
		Room:       func() (int64, error) { return w.room.Load(), nil },
		Confirm:    func(context.Context) (bool, error) { return false, nil },
		InCluster:  func(context.Context) (u meta.InUse, stale, err error) { return nil, nil, nil },
		InRollouts: func() (map[string]meta.InUse, error) { return map[string]meta.InUse{}, nil },
		Cache:      func() scans.Cache { return w },
		Editor:     func() scans.Editor { return w },
	}
	w.restart()
	t.Cleanup(func() { w.stop() })
	return w
}

// scanned runs a test in fake time, after the first scan of team/pay:1.
func scanned(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.push("team/pay:1", "bash", "spring")
		w.pushDatabase(time.Now(), spring)
		w.configure(resource.ScannerSpec{})
		w.settle()
		w.wantJobs("unpack, match, read bash, read spring, match")
		test(w)
	})
}

func (w *world) restart() {
	w.stop()
	s := scans.New(w.cfg)
	if w.batchMax > 0 {
		s.SetBatchMax(w.batchMax)
	}
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	w.service = s
	w.stop = func() {
		cancel()
		running.Wait()
		s.Close()
	}
}

func (w *world) configure(spec resource.ScannerSpec) {
	spec.Database, spec.Node = "db:2", "a"
	w.spec.Store(&spec)
	w.service.ObjectsChanged()
}

func (w *world) pass(d time.Duration) {
	wait.For(w.Context(), d)
	synctest.Wait()
}

// settle lets more time pass than the longest pause before a retry.
func (w *world) settle() { w.pass(11 * time.Minute) }

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// manifest returns the push of REPOSITORY:TAG, and stores the bytes of its layers.
func (w *world) manifest(name, configType, layerType string, layers ...string) meta.PutManifest {
	m := ocispec.Manifest{Config: ocispec.Descriptor{MediaType: configType, Digest: digest.FromString("{}")}}
	var blobs []digest.Digest
	for _, text := range layers {
		d := digest.FromString(text)
		w.blobs.Store(d, text)
		blobs = append(blobs, d)
		m.Layers = append(m.Layers, ocispec.Descriptor{MediaType: layerType, Digest: d, Size: 1})
	}
	put := w.encode(name, ocispec.MediaTypeImageManifest, m)
	put.Blobs = blobs
	return put
}

func (w *world) encode(name, mediaType string, m any) meta.PutManifest {
	payload, err := json.Marshal(m)
	w.must(err)
	repo, tag, tagged := strings.Cut(name, ":")
	put := meta.PutManifest{
		Repo: meta.RepoName(repo), Digest: digest.FromBytes(payload), MediaType: mediaType, Payload: payload,
	}
	if tagged {
		put.Tags = []meta.Tag{meta.Tag(tag)}
	}
	return put
}

func (w *world) put(m meta.PutManifest) digest.Digest {
	for _, d := range m.Blobs {
		w.must(w.store.LinkBlob(w.Context(), m.Repo, d, 1, ""))
	}
	w.must(w.store.PutManifest(w.Context(), m))
	return m.Digest
}

func (w *world) image(name string, layers ...string) meta.PutManifest {
	return w.manifest(name, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayer, layers...)
}

func (w *world) push(name string, layers ...string) digest.Digest {
	return w.put(w.image(name, layers...))
}

func (w *world) pushIndex(name string, children ...digest.Digest) digest.Digest {
	var index ocispec.Index
	for n, d := range children {
		platform := &ocispec.Platform{OS: "linux", Architecture: fmt.Sprint("cpu", n)}
		index.Manifests = append(index.Manifests, ocispec.Descriptor{Digest: d, Platform: platform})
	}
	m := w.encode(name, ocispec.MediaTypeImageIndex, index)
	m.Manifests = children
	return w.put(m)
}

func (w *world) pushDatabase(built time.Time, all ...advisory) {
	text, err := json.Marshal(fakeDatabase{built, all})
	w.must(err)
	w.pushRawDatabase(string(text))
}

func (w *world) pushRawDatabase(text string) {
	w.put(w.manifest("db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType, text))
}

func (*world) UpstreamOf(repo meta.RepoName) (string, bool) { return "", repo.Namespace() == "hub" }

func (*world) Completer(meta.RepoName) string { return "" }

// Complete is a job of the worker, so that tests can list it and make it fail.
func (w *world) Complete(ctx context.Context, repo meta.RepoName, d digest.Digest, download bool) error {
	text, _ := w.blobs.Load(d)
	if !download {
		return errors.Join(meta.ErrNotFound, w.worker.start(ctx, fmt.Sprint("share ", text)))
	}
	if err := w.worker.start(ctx, fmt.Sprint("fetch ", text)); err != nil {
		return err
	}
	return w.store.FetchedBlob(ctx, repo, d, 1)
}

func (w *world) DeleteUntagged(ctx context.Context, repo meta.RepoName, images []digest.Digest, _ string) (err error) {
	for _, d := range images {
		err = errors.Join(err, w.store.DeleteManifest(ctx, repo, d, ""))
	}
	return err
}

// claim imports an image without its layers.
func (w *world) claim(name, actor string, layers ...string) {
	m := w.image(name, layers...)
	i := meta.Import{
		Repo: m.Repo, Tag: m.Tags[0], Digest: m.Digest, MediaType: m.MediaType, Payload: m.Payload, Actor: actor,
		Origin: meta.Origin{Name: "upstream.test/app"},
	}
	for _, d := range m.Blobs {
		i.Blobs = append(i.Blobs, meta.ImportedBlob{Digest: d, Size: 1})
	}
	w.must(w.store.Import(w.Context(), i))
}

func (w *world) evict(layer string) {
	copies, err := w.store.Copies(digest.FromString(layer))
	w.must(err)
	evicted, _, err := w.store.Evict(w.Context(), []uint64{copies[0].ID})
	w.must(err)
	w.equal(evicted, 1)
}

func one(name string) api.ScanQuery {
	repo, tag, _ := strings.Cut(name, ":")
	return api.ScanQuery{Repository: meta.RepoName(repo), Reference: tag}
}

func (w *world) report(q api.ScanQuery) api.ScanReport {
	w.Helper()
	r, err := w.service.Scan(w.Context(), admin, q)
	w.must(err)
	return r
}

// want compares the items of a report, and then its flags and problems.
func (w *world) want(q api.ScanQuery, want ...string) {
	w.Helper()
	r := w.report(q)
	var got []string
	for _, i := range r.Items {
		got = append(got, fmt.Sprint(i.Repository, i.Tags, " ", i.Coverage, " ", i.Summary()))
	}
	for n, is := range []bool{r.UnknownID, r.Updating, r.Database != nil && r.Database.Stale} {
		if is {
			got = append(got, []string{"unknown ID", "updating", "stale"}[n])
		}
	}
	for _, p := range r.Problems {
		got = append(got, p.Reason)
	}
	w.equal(strings.Join(got, "; "), strings.Join(want, "; "))
}

func (w *world) wantJobs(want string) {
	w.Helper()
	w.equal(w.worker.done(), want)
}

func (w *world) equal(got, want any) {
	w.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Fatalf("\ngot  %v\nwant %v", got, want)
	}
}

func (w *world) files(pattern string) []string {
	all, err := filepath.Glob(filepath.Join(w.cfg.Dir, pattern))
	w.must(err)
	return all
}
