package exchange_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// namesTask is an old layer from which every delta rebuilds the name of the task of the process.
const namesTask = "task"

// greedy is an old layer for which the process takes more memory than it has announced.
const greedy = "greedy"

// smallMachine is the free memory of a machine with 512 MB.
const smallMachine = 380 << 20

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == child.Command {
		if os.Args[3] == digest.FromString(namesTask).String() {
			_, _ = os.Stdout.WriteString(os.Args[2]) // the test sees a failure
			os.Exit(0)
		}
		if os.Args[3] == digest.FromString(greedy).String() {
			b := bytes.Repeat([]byte{1}, child.ApplyMemory)
			<-time.After(time.Minute)
			os.Exit(int(b[0]))
		}
		os.Exit(child.Work(os.Args[2:]))
	}
	os.Exit(m.Run())
}

// A repository is all that a registry has. Its blobs are no files, like those in a bucket.
type repository struct {
	blobs     map[digest.Digest]meta.Blob
	content   map[digest.Digest][]byte
	manifests []meta.StoredManifest
	opened    atomic.Int64
	parsed    atomic.Int64 // manifests
	described atomic.Int64 // configurations
	free      atomic.Int64 // memory
}

func newRepository() *repository {
	r := &repository{blobs: map[digest.Digest]meta.Blob{}, content: map[digest.Digest][]byte{}}
	r.free.Store(smallMachine)
	return r
}

func (r *repository) Blob(_ meta.RepoName, d digest.Digest) (meta.Blob, error) {
	if b, is := r.blobs[d]; is {
		return b, nil
	}
	return meta.Blob{}, meta.ErrNotFound
}

func (r *repository) StoredManifests(meta.RepoName, bool) ([]meta.StoredManifest, error) {
	return slices.Clone(r.manifests), nil
}

func (r *repository) Manifest(_ meta.RepoName, d digest.Digest) (meta.Manifest, error) {
	r.parsed.Add(1)
	return meta.Manifest{Payload: r.content[d]}, nil
}

func (r *repository) put(content []byte) meta.Blob {
	b := meta.Blob{Digest: digest.FromBytes(content), Size: int64(len(content))}
	r.blobs[b.Digest], r.content[b.Digest] = b, content
	return b
}

// named adds a large layer without content. If its name begins with "claimed", the repository does not hold it. Each
// plus in the name adds a tenth to its size, and each tilde a byte.
func (r *repository) named(name string) meta.Blob {
	b := meta.Blob{Digest: digest.FromString(name), Size: 2 << 20, Remote: strings.HasPrefix(name, "claimed")}
	b.Size += b.Size / 10 * int64(strings.Count(name, "+"))
	b.Size += int64(strings.Count(name, "~"))
	r.blobs[b.Digest] = b
	return b
}

// image adds an image whose layers are given as "command=name". A colon and a tag may follow the architecture, and
// then a space and the label "name".
func (r *repository) image(arch string, layers ...string) {
	arch, label, _ := strings.Cut(arch, " ")
	arch, tag, _ := strings.Cut(arch, ":")
	config, m := ocispec.Image{OS: "linux", Architecture: arch}, ocispec.Manifest{}
	config.Config.Labels = map[string]string{"name": label}
	for _, l := range layers {
		command, name, _ := strings.Cut(l, "=")
		b := r.named(name)
		config.History = append(config.History, ocispec.History{EmptyLayer: true}, ocispec.History{CreatedBy: command})
		m.Layers = append(m.Layers, ocispec.Descriptor{
			MediaType: ocispec.MediaTypeImageLayerGzip, Digest: b.Digest, Size: b.Size,
		})
	}
	text, _ := json.Marshal(config)
	b := r.put(text)
	m.SchemaVersion = 2
	m.Config = ocispec.Descriptor{MediaType: ocispec.MediaTypeImageConfig, Digest: b.Digest, Size: b.Size}
	text, _ = json.Marshal(m)
	held := meta.StoredManifest{Digest: r.put(text).Digest, Put: time.Unix(int64(len(r.manifests)), 0)}
	held.Tags = []meta.Tag{meta.Tag(tag)}
	r.manifests = append(r.manifests, held)
}

type closer struct{ *bytes.Reader }

func (closer) Close() error { return nil }

func (r *repository) config(uploads exchange.Uploads, diskBytes int64) exchange.Config {
	return exchange.Config{
		Log: slog.New(slog.DiscardHandler), Meta: r, Uploads: uploads,
		Open: func(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
			r.opened.Add(1)
			return closer{bytes.NewReader(r.content[d])}, nil
		},
		ReadBlob: func(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
			r.described.Add(1)
			return r.content[d], nil
		},
		Compare: func(context.Context, digest.Digest) {},
		Usage:   func() (blobstore.Usage, error) { return blobstore.Usage{Total: diskBytes}, nil },
		Process: child.Process{Machine: process.Machine{Free: r.free.Load}},
	}
}

// ask opens the delta of the layer "claimed" at a sender that never finishes it. It returns the requests.
func (r *repository) ask(t *testing.T, patience time.Duration) (all []remote.DeltaRequest) {
	t.Helper()
	receiver := exchange.NewReceiver(r.config(nil, 0))
	d := receiver.Plan(t.Context(), exchange.LayerRequest{
		Layer: r.named("claimed"),
		Near:  func(_ context.Context, d digest.Digest) bool { return d != digest.FromString("far") },
		Ask: func(_ context.Context, q remote.DeltaRequest, _ int) (remote.DeltaAnswer, error) {
			all = append(all, q)
			<-time.After(4 * time.Second)
			return remote.DeltaAnswer{RetryAfter: time.Second}, nil
		},
		Patience: func() time.Duration { return patience },
	})
	if d != nil {
		if _, _, _, err := d.Open(t.Context(), 0, 0); err == nil {
			t.Error("a delta that is never made was opened")
		}
	}
	return all
}

func TestWhichOldLayersAreNamed(t *testing.T) {
	copyOf := func(hash string) string { return "COPY file:" + strings.Repeat(hash, 64) + " in /" }
	for name, c := range map[string]struct {
		images []string // the oldest first: the architecture and the layers
		want   string
	}{
		"no earlier image":   {[]string{"amd64,a=claimed"}, ""},
		"the same command":   {[]string{"amd64,a=1,b=2", "amd64,a=1,x=3,b=claimed"}, "2"},
		"without digests":    {[]string{"amd64," + copyOf("a") + "=1,b=2", "amd64,b=2," + copyOf("b") + "=claimed"}, "1"},
		"the same place":     {[]string{"amd64,a=1,b=2", "amd64,a=1,c=claimed"}, "2"},
		"a repeated command": {[]string{"amd64,b=1,b=2", "amd64,a=3,b=claimed"}, "2"},
		"the same platform":  {[]string{"amd64,a=1", "arm64,a=2", "amd64,a=claimed"}, "1"},
		"only what is here":  {[]string{"amd64,a=1", "amd64,a=claimed2,b=2", "amd64,a=far", "amd64,a=claimed"}, "1"},
		"four, newest first": {[]string{"x,a=1", "x,a=2", "x,a=3", "x,a=claimed", "x,a=4", "x,a=5,b=6", "x,a=5"}, "5 4 3 2"},

		"one more below":     {[]string{"x,=1,=2", "x,=1,=3,=claimed"}, "2"},
		"one less below":     {[]string{"x,=1,=2,=3", "x,=1,=claimed"}, "3 2"},
		"one more above":     {[]string{"x,=1,=2", "x,=1,=claimed,=3"}, "2"},
		"more on both sides": {[]string{"x,=1,=2", "x,=1,=3,=claimed,=4"}, "2"},
		"the nearest size":   {[]string{"x,a=1", "x,a=2+", "x,a=claimed"}, "1 2+"},

		"the nearest version": {[]string{"x:3.12.7,a=1+", "x:3.11.2,a=2", "x:3.12.8,a=claimed"}, "1+ 2"},
		"the last patch":      {[]string{"x:v1.9.10,a=1", "x:v1.9.9,a=2", "x:v2.0,a=claimed"}, "1 2"},
		"the same variant":    {[]string{"x:1.1-slim,a=1", "x:1.2,a=2", "x:1.2-slim,a=claimed"}, "1 2"},
		"a candidate":         {[]string{"x:2.0.0-rc.1,a=1", "x:1.9.0,a=2", "x:2.0.0,a=claimed"}, "1 2"},
		"a moved tag":         {[]string{"x,a=1", "x:3.11,a=2+", "x:3.12,a=claimed"}, "1 2+"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRepository()
				for _, image := range c.images {
					fields := strings.Split(image, ",")
					r.image(fields[0], fields[1:]...)
				}
				var got, want []digest.Digest
				if asked := r.ask(t, 0); len(asked) > 0 {
					got = asked[0].Old
				}
				for name := range strings.FieldsSeq(c.want) {
					want = append(want, digest.FromString(name))
				}
				if !slices.Equal(got, want) {
					t.Errorf("got %.14s, want %.14s", got, want)
				}
			})
		})
	}
}

func TestAReceiverWaitsOnlyWhileThatPays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		r.image("amd64", "a=1")
		r.image("amd64", "a=claimed")
		for patience, limit := range map[time.Duration]time.Duration{
			15 * time.Second: 15 * time.Second, time.Hour: 10 * time.Minute,
		} {
			began := time.Now()
			r.ask(t, patience)
			if waited := time.Since(began); waited > limit || waited < limit-5*time.Second {
				t.Errorf("waited %v for a layer that takes %v", waited, patience)
			}
		}
	})
}

func openStore(t *testing.T) *blobstore.Store {
	t.Helper()
	store, err := blobstore.Open(blobstore.Config{Dir: t.TempDir(), Reserve: -1, Soft: 100, High: 100, Critical: 100})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

func upload(t *testing.T, store *blobstore.Store) *blobstore.Upload {
	t.Helper()
	u, err := store.Create("test", digest.SHA256, 100)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = u.Cancel() })
	return u
}

func TestOnlyAnUrgentRebuildHasTheUsualPriority(t *testing.T) {
	store := openStore(t)
	r := newRepository()
	r.image("amd64", "a="+namesTask)
	r.image("amd64", "a=claimed")
	old := r.put([]byte(namesTask))
	r.named(namesTask) // makes it large enough for a delta
	for _, c := range []struct {
		urgency  remote.Priority
		patience time.Duration
		task     string
	}{
		{remote.ForClient, time.Hour, "apply-awaited"},
		{remote.ForImage, time.Hour, "apply"},
		{remote.ForImage, 0, "apply-awaited"},
	} {
		d := exchange.NewReceiver(r.config(store, 1<<40)).Plan(t.Context(), exchange.LayerRequest{
			Layer: r.named("claimed"),
			Near:  func(context.Context, digest.Digest) bool { return true },
			Ask: func(context.Context, remote.DeltaRequest, int) (remote.DeltaAnswer, error) {
				return remote.DeltaAnswer{Body: http.NoBody, Old: old.Digest, Size: 1}, nil
			},
			Patience: func() time.Duration { return c.patience },
		})
		if _, _, _, err := d.Open(t.Context(), 0, int(c.urgency)); err != nil {
			t.Fatal(err)
		}
		layer := upload(t, store)
		err := d.Rebuild(t.Context(), layer, upload(t, store), int(c.urgency))
		if errors.Is(err, replicate.ErrUrgent) {
			layer = upload(t, store)
			err = d.Rebuild(t.Context(), layer, upload(t, store), int(c.urgency))
		}
		if layer.Check(digest.FromString(c.task)) != nil {
			t.Errorf("%+v: another task has run (%v)", c, err)
		}
	}
}

// get returns the status of the sender's answer, or 0 if the whole layer is to be sent.
func get(s *exchange.Sender, old, layer meta.Blob) int {
	w := httptest.NewRecorder()
	if !s.Serve(w, httptest.NewRequest(http.MethodGet, "/?deltas=1&old="+old.Digest.String(), nil), "app", layer, "ship") {
		return 0
	}
	return w.Code
}

func TestASenderTriesTheNearestVersionFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		r.image("amd64", "a=near")
		r.manifests = append(r.manifests, meta.StoredManifest{
			Tags: []meta.Tag{"3.12", "3.12.7"}, Children: []digest.Digest{r.manifests[0].Digest},
		})
		r.image("amd64:3.12.2", "a=far")
		r.image("amd64:3.12.8", "a=new")
		var tried []digest.Digest
		cfg := r.config(nil, 0)
		cfg.Open = func(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
			tried = append(tried, d)
			return nil, os.ErrNotExist
		}
		s := exchange.NewSender(cfg)
		go func() { _ = s.Run(t.Context()) }()
		near, far := digest.FromString("near"), digest.FromString("far")
		get(s, meta.Blob{Digest: far + "," + near}, r.named("new"))
		if want := []digest.Digest{near, far}; !slices.Equal(tried, want) {
			t.Errorf("tried %.14s, want %.14s", tried, want)
		}
	})
}

func TestAtMostTwentyDeltasWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		s := exchange.NewSender(r.config(nil, 0))
		for i := range 20 {
			if got := get(s, r.named("old"), r.named(fmt.Sprint(i))); got != http.StatusAccepted {
				t.Fatalf("delta %d: status %d", i, got)
			}
		}
		more, same := get(s, r.named("old"), r.named("more")), get(s, r.named("old"), r.named("0"))
		if more != 0 || same == 0 {
			t.Errorf("another delta: %d; one that waits: %d", more, same)
		}
	})
}

func TestASenderKeepsDeltasWithinLimits(t *testing.T) {
	store, err := blobstore.Open(blobstore.Config{Dir: t.TempDir(), Soft: 100, High: 100, Critical: 100})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	r := newRepository()
	v1, v2, v3 := r.put(deltatest.Layer(1)), r.put(deltatest.Layer(2)), r.put(deltatest.Layer(3))
	unlike := r.put(deltatest.Random(1, 100_000))
	s := exchange.NewSender(r.config(store, 20)) // a disk with room for only the last delta
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { _ = s.Run(ctx); close(done) }()
	defer func() { stop(); <-done }()
	want := func(why string, old, layer meta.Blob, status int, works bool) {
		t.Helper()
		before, got := r.opened.Load(), http.StatusAccepted
		for i := 0; i < 100 && got == http.StatusAccepted; i++ {
			got = get(s, old, layer)
		}
		if worked := r.opened.Load() > before; got != status || worked != works {
			t.Errorf("%s: status %d, a delta was tried: %t", why, got, worked)
		}
	}
	want("first", v1, v2, http.StatusOK, true)
	want("kept", v1, v2, http.StatusOK, false)
	want("second", v1, v3, http.StatusOK, true)
	want("unlike", unlike, v2, 0, true) // also awaits the end of the second job, which the purge must not overtake
	if n, bytes, _ := store.IdleUploads(t.Context()); n != 1 || bytes != s.Status().Bytes {
		t.Errorf("%d deltas with %d bytes are on the disk, and the status has %+v", n, bytes, s.Status())
	}
	if _, _, err := store.PurgeUploads(t.Context(), time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	want("purged", v1, v3, http.StatusOK, true)
	want("remembered", unlike, v2, 0, false)
	r.free.Store(0)
	want("without memory", v2, v3, 0, false)
}

func TestADamagedDeltaIsMadeAgain(t *testing.T) {
	dir := t.TempDir()
	store, err := blobstore.Open(blobstore.Config{Dir: dir, Reserve: -1, Soft: 100, High: 100, Critical: 100})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		old, layer := r.put(deltatest.Layer(1)), r.put(deltatest.Layer(2))
		s := exchange.NewSender(r.config(store, 1<<40))
		go func() { _ = s.Run(t.Context()) }()
		madeAfterAMinute := func() int64 {
			get(s, old, layer)
			<-time.After(time.Minute + time.Second)
			if status := get(s, old, layer); status != http.StatusOK {
				t.Fatalf("status %d", status)
			}
			return s.Status().Made
		}
		if made := madeAfterAMinute(); made != 1 {
			t.Fatalf("a whole delta was made %d times", made)
		}
		files, _ := filepath.Glob(filepath.Join(dir, "uploads", "*"))
		if len(files) != 1 {
			t.Fatalf("the files of one delta: %q", files)
		}
		if err := os.WriteFile(files[0], make([]byte, s.Status().Bytes), 0o600); err != nil {
			t.Fatal(err)
		}
		if made := madeAfterAMinute(); made != 2 {
			t.Errorf("a damaged delta was made %d times, want 2", made)
		}
	})
}
