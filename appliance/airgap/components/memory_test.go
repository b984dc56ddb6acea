package components_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/components"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
	"skerry.dev/skerry/test/rounds"
)

const (
	releaseTag = "4.20.1-x86_64"
	loader     = "ann: load"
)

// A registry has one Finder for all its jobs.
type registry struct {
	*meta.Store
	t      *testing.T
	finder *components.Finder
	blobs  map[digest.Digest][]byte
	images []*image

	beforeOpen func() error // may be nil; its error fails a read of the finder
}

type image struct {
	ocitest.Image
	component digest.Digest // only a release lists it
	cached    bool          // its blobs were at an upstream at first
}

func newRegistry(t *testing.T) *registry {
	r := &registry{Store: metatest.Open(t), t: t, blobs: map[digest.Digest][]byte{}}
	r.finder = components.New(r.DB, func(ctx context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
		if r.beforeOpen != nil {
			if err := r.beforeOpen(); err != nil {
				return nil, err
			}
		}
		return r.open(ctx, d)
	})
	return r
}

func (r *registry) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *registry) open(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	return struct {
		io.ReadSeeker
		io.Closer
	}{bytes.NewReader(r.blobs[d]), io.NopCloser(nil)}, nil
}

func (r *registry) newImage(release bool) *image {
	i := &image{component: digest.FromString(fmt.Sprint(len(r.images)))}
	label := "other"
	if release {
		label = payload.Label
	}
	references := fmt.Sprintf(`{"spec": {"tags": [{"from": {"name": "vendor.test/parts@%s"}}]}}`, i.component)
	i.Image = ocitest.New(
		ocitest.Config(fmt.Sprintf(`{"config": {"Labels": {%q: "%d"}}}`, label, len(r.images))),
		ocitest.NewBlob(ocispec.MediaTypeImageLayer, ocitest.Tar(r.t, ocitest.Text(payload.References, references))))

	for _, b := range i.Blobs {
		r.blobs[b.Digest] = b.Content
	}
	r.images = append(r.images, i)
	return i
}

func (r *registry) push(i *image, repo meta.RepoName, tag meta.Tag, actor string) *image {
	r.t.Helper()
	put := meta.PutManifest{
		Repo: repo, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload, Tags: []meta.Tag{tag}, Actor: actor,
	}
	for _, b := range i.Blobs {
		r.must(r.LinkBlob(r.t.Context(), repo, b.Digest, b.Size, actor))
		put.Blobs = append(put.Blobs, b.Digest)
	}
	r.must(r.PutManifest(r.t.Context(), put))
	return i
}

// cache stores only the manifest of an image.
func (r *registry) cache(i *image, repo meta.RepoName, tag meta.Tag) error {
	i.cached = true
	imported := meta.Import{
		Repo: repo, Tag: tag, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload, Actor: "ann",
		Origin: meta.Origin{Name: "vendor.test/any"},
	}
	for _, b := range i.Blobs {
		imported.Blobs = append(imported.Blobs, meta.ImportedBlob{Digest: b.Digest, Size: b.Size})
	}
	return r.Import(r.t.Context(), imported)
}

func (r *registry) fetch(i *image, repo meta.RepoName) (err error) {
	for _, b := range i.Blobs {
		err = errors.Join(err, r.FetchedBlob(r.t.Context(), repo, b.Digest, b.Size))
	}
	return err
}

func (r *registry) move(from, to meta.RepoName) error {
	number, err := r.RepositoryNumber(from)
	if err != nil {
		return err
	}
	return r.MoveRepository(r.t.Context(), meta.Move{From: meta.Numbered{Name: from, Number: number}, To: to})
}

// snapshot returns a file for [meta.DB.Install].
func (r *registry) snapshot() string {
	r.t.Helper()
	s, err := r.Snapshot()
	r.must(err)
	var content bytes.Buffer
	_, err = s.WriteTo(&content)
	path := filepath.Join(r.t.TempDir(), "snapshot.tmp")
	r.must(errors.Join(err, s.Close(), os.WriteFile(path, content.Bytes(), 0o600)))
	return path
}

func (r *registry) newJob() keep.Guard { return r.finder.Guard(keep.Search{}) }

func keeps(found meta.InUse, i *image) bool {
	return found != nil && found.Manifest("parts", i.component)
}

func (r *registry) wantKept(i *image, want bool) {
	r.t.Helper()
	found, err := r.newJob()(r.t.Context())
	r.must(err)
	if got := keeps(found, i); got != want {
		r.t.Errorf("the component is kept: %t, want %t", got, want)
	}
}

// A shortContext ends after some calls of Err.
type shortContext struct {
	context.Context //nolint:containedctx // it is a context
	left            int
}

func (c *shortContext) Err() error {
	if c.left--; c.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// Each case prepares a release that the first job must not find, and returns how that release arrives.
func TestAJobFindsAReleaseThatHasArrivedSinceTheLastJob(t *testing.T) {
	for name, prepare := range map[string]func(*registry, *image) (arrive func()){
		"a push": func(r *registry, i *image) func() {
			return func() { r.push(i, "app", releaseTag, "ann") }
		},
		"a push under an unusual name": func(r *registry, i *image) func() {
			r.push(r.newImage(false), "app", "other", "ann")
			return func() { r.push(i, "app", "any", "ann") }
		},
		"a load beside other loaded images": func(r *registry, i *image) func() {
			r.push(r.newImage(false), "app", "other", loader)
			return func() { r.push(i, "app", "any", loader) }
		},
		"an undelete": func(r *registry, i *image) func() {
			r.push(i, "app", releaseTag, "ann")
			r.must(r.DeleteManifest(r.t.Context(), "app", i.Digest, "ann"))
			return func() {
				_, err := r.UndeleteManifest(r.t.Context(), "app", i.Digest, "ann")
				r.must(err)
			}
		},
		"its blobs": func(r *registry, i *image) func() {
			r.must(r.cache(i, "app", releaseTag))
			return func() { r.must(r.fetch(i, "app")) }
		},
		"a snapshot at the same index": func(r *registry, i *image) func() {
			leader := newRegistry(r.t)
			for range 2 {
				leader.push(i, "app", releaseTag, "ann")
			}
			r.push(r.newImage(false), "app", "other", "ann")
			return func() { r.must(r.Install(leader.snapshot())) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRegistry(t)
				r.push(r.newImage(false), "base", "first", "ann")
				release := r.newImage(true)
				arrive := prepare(r, release)

				r.wantKept(release, false)
				arrive()
				r.wantKept(release, true)
				r.wantKept(release, true)
			})
		})
	}
}

func TestAFailedSearchIsNeverRememberedAsComplete(t *testing.T) {
	r := newRegistry(t)
	first := r.push(r.newImage(true), "a", releaseTag, "ann")
	r.wantKept(first, true)
	later := []*image{r.push(r.newImage(true), "b", releaseTag, "ann"), r.push(r.newImage(true), "c", releaseTag, "ann")}

	r.beforeOpen = func() error { return io.ErrUnexpectedEOF }
	for range 2 {
		if _, err := r.newJob()(t.Context()); err == nil {
			t.Error("a job has ignored an unreadable release")
		}
	}

	r.beforeOpen = nil
	for _, release := range append(later, first) {
		r.wantKept(release, true)
	}
}

func TestSearchesThatReachTheirLimitContinueEachOther(t *testing.T) {
	const repositories = 40
	r := newRegistry(t)
	first := r.push(r.newImage(true), "a", releaseTag, "ann")
	for n := range repositories {
		r.push(r.newImage(false), meta.RepoName(fmt.Sprint("m", n)), "v1", loader)
	}
	last := r.push(r.newImage(true), "z", releaseTag, "ann")

	for stops := range repositories {
		found, err := r.newJob()(&shortContext{t.Context(), 10})
		if err == nil {
			if stops == 0 || !keeps(found, first) || !keeps(found, last) {
				t.Errorf("after %d stops, the search keeps %v", stops, found)
			}
			return
		}
	}
	t.Error("no search has ended")
}

// Reading a manifest takes several allocations, so their number shows whether the other images are read.
func TestALaterJobReadsNoOrdinaryImage(t *testing.T) {
	const others = 200
	r := newRegistry(t)
	release := r.push(r.newImage(true), "payload", releaseTag, "ann")
	work := func() float64 { return testing.AllocsPerRun(3, func() { r.wantKept(release, true) }) }

	alone := work()
	for n := range others / 2 {
		r.push(r.newImage(false), meta.RepoName(fmt.Sprint("pushed", n%5)), meta.Tag(fmt.Sprint("v", n)), "ann")
		r.push(r.newImage(false), meta.RepoName(fmt.Sprint("loaded", n%5)), meta.Tag(fmt.Sprint("v", n)), loader)
	}
	if beside := work(); beside > alone+others/10 {
		t.Errorf("%.0f allocations beside %d other images, %.0f without", beside, others, alone)
	}
}

// A randomRegistry makes random changes and searches.
type randomRegistry struct {
	*registry
	random   *rand.Rand
	jobs     [3]keep.Guard // that are still running
	snapFile string
}

func oneOf[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

func (r *randomRegistry) repo() meta.RepoName {
	return oneOf[meta.RepoName](r.random, "a", "b", "c", "d", "ocp/release")
}

// change ignores the errors of changes that do not fit the state.
func (r *randomRegistry) change() {
	ctx, repo, tag := r.t.Context(), r.repo(), oneOf[meta.Tag](r.random, "v1", "v2", releaseTag)
	old := oneOf(r.random, r.images[max(0, len(r.images)-5):]...)
	switch r.random.IntN(12) {
	case 0, 1:
		r.push(r.newImage(r.random.IntN(2) == 0), repo, tag, oneOf(r.random, "ann", "ann", loader))
	case 2:
		r.push(old, repo, tag, "ann")
	case 3:
		_ = r.cache(r.newImage(true), repo, tag)
	case 4:
		for _, repo := range []meta.RepoName{"a", "b", "c", "d", "ocp/release"} {
			_ = r.fetch(old, repo)
		}
	case 5:
		_ = r.DeleteTag(ctx, repo, tag, "ann")
	case 6:
		all, _ := r.StoredManifests(repo, false)
		for _, m := range all {
			_ = r.DeleteManifest(ctx, repo, m.Digest, "ann")
		}
	case 7:
		_, _ = r.UndeleteManifest(ctx, repo, old.Digest, "ann")
	case 8:
		_, _ = r.UndeleteTag(ctx, repo, tag, "ann")
	case 9:
		_ = r.move(repo, meta.RepoName(fmt.Sprint(oneOf(r.random, "moved", "release"), r.random.Uint32())))
	default:
		r.saveOrRestore()
	}
}

// saveOrRestore goes back in the log, so that the same indexes get other content.
func (r *randomRegistry) saveOrRestore() {
	if r.snapFile == "" {
		r.snapFile = r.snapshot()
		return
	}
	r.must(r.Install(r.snapFile))
	r.snapFile = ""
}

// disturbedSearch runs a job that stops, fails, or is overtaken by a change and another job.
func (r *randomRegistry) disturbedSearch(job keep.Guard) {
	ctx := r.t.Context()
	switch r.random.IntN(3) {
	case 0:
		ctx = &shortContext{ctx, r.random.IntN(8)}
	case 1:
		r.beforeOpen = func() error { return io.ErrUnexpectedEOF }
	default:
		r.beforeOpen = func() error {
			r.beforeOpen = nil
			r.push(r.newImage(true), r.repo(), releaseTag, "ann")
			_, err := r.newJob()(r.t.Context())
			return err
		}
	}
	_, _ = job(ctx)
	r.beforeOpen = nil
}

// compare runs a job beside a search from nothing. A Finder may also know a release of which a cache has only a part.
func (r *randomRegistry) compare(job keep.Guard) {
	r.t.Helper()
	got, err := job(r.t.Context())
	r.must(err)
	want, err := components.New(r.DB, r.open).Guard(keep.Search{})(r.t.Context())
	r.must(err)

	for n, i := range r.images {
		if keeps(got, i) != keeps(want, i) && (keeps(want, i) || !i.cached) {
			r.t.Fatalf("the component of image %d is kept: %t, want %t", n, keeps(got, i), keeps(want, i))
		}
	}
}

func TestRememberedSearchesAgreeWithASearchFromNothing(t *testing.T) {
	for seed := range rounds.Of(8, 100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &randomRegistry{registry: newRegistry(t), random: rand.New(rand.NewPCG(uint64(seed), 0))}
				r.push(r.newImage(false), "a", "v1", "ann")

				for range 200 {
					job := &r.jobs[r.random.IntN(len(r.jobs))]
					if *job == nil || r.random.IntN(2) == 0 {
						*job = r.newJob()
					}
					switch r.random.IntN(6) {
					case 0:
						r.disturbedSearch(*job)
					case 1:
						r.compare(*job)
					default:
						r.change()
					}
				}
			})
		})
	}
}

func TestAnOutageOfTheStorageStopsAJobForAnyImage(t *testing.T) {
	for _, outage := range []error{blobstore.ErrUnavailable, blobstore.ErrRefused} {
		r := newRegistry(t)
		release := r.push(r.newImage(true), "app", "unusual", "ann")

		r.beforeOpen = func() error { return outage }
		if _, err := r.newJob()(t.Context()); !errors.Is(err, outage) {
			t.Errorf("error %v, want %v", err, outage)
		}

		r.beforeOpen = nil
		r.wantKept(release, true)
	}
}
