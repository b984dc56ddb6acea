package agent

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A world is a site whose test plays the centre, the disk and the Kubernetes cluster.
type world struct {
	*Agent
	t       *testing.T
	state   sites.State
	pods    sites.Set
	away    error // of the Kubernetes API
	refused digest.Digest
	free    int64
	spec    resource.SiteSpec
	rollout sites.Rollout // its ID, pause and windows
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, free: 1 << 30, state: sites.State{Order: sites.Order{Epoch: "one"}}}
	w.Agent = New(Config{
		Meta: metatest.Open(t), Log: slog.New(slog.DiscardHandler), Now: time.Now, Line: w, Disk: w,
		Writable: func() error { return nil },
		InUse:    func(context.Context) (meta.InUse, error) { return &w.pods, w.away },
		Admit: func(_ context.Context, _ string, i sites.Image) error {
			if i.Digest == w.refused {
				return errors.New("not signed")
			}
			return nil
		},
	})
	w.must(w.putLogin(t.Context(), loginSecret, &Login{Site: "ship", URL: "https://centre.invalid"}))
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (*world) Connect(*Login, *resource.Link) *remote.Link   { return &remote.Link{} }
func (*world) Usage() (free, total int64)                    { return 0, 0 }
func (*world) Free(context.Context, int64)                   {}
func (w *world) Room(size int64) (need, free int64, on bool) { return size, w.free, true }

func (*world) Blobs(context.Context, []sites.Image, []string) (map[digest.Digest]int64, error) {
	return map[digest.Digest]int64{digest.FromString("layer"): 2048}, nil
}

func (*world) Has(context.Context, digest.Digest) (bool, error) { return false, nil }

func (w *world) Reclaim(_ context.Context, e *meta.Early) error {
	w.free += e.Bytes
	return nil
}

func payload(content string) []byte { return []byte(`{"annotations":{"of":"` + content + `"}}`) }

func (w *world) Fetch(ctx context.Context, i sites.Image, _ []string) error {
	for _, a := range i.TaggedAttachments() {
		_ = w.Fetch(ctx, a, nil) // a gap does not stop the rest
	}
	for content := range strings.FieldsSeq("1 2 3 4") {
		if digest.FromBytes(payload(content)) == i.Digest {
			return w.Meta.PutManifest(ctx, meta.PutManifest{
				Repo: i.Repository, Digest: i.Digest, MediaType: "x", Payload: payload(content), Actor: sites.Actor,
			})
		}
	}
	return errors.New("no such image")
}

// image parses TAG=CONTENT.
func image(text string) sites.Image {
	tag, content, _ := strings.Cut(text, "=")
	return sites.Image{Repository: "app", Tag: meta.Tag(tag), Digest: digest.FromBytes(payload(content)), Size: 4096}
}

// want gives the site a state with one rollout, and returns its row after the download.
func (w *world) want(images string, withdrawals ...api.Withdrawal) api.CentreStatus {
	w.t.Helper()
	var r sites.Revision
	for text := range strings.FieldsSeq(images) {
		r.Images = append(r.Images, image(text))
	}
	doc, _ := json.Marshal(r)
	d := digest.FromBytes(doc)
	w.state.Counter++
	w.state.State, w.term.turns = d, []string{"base"}
	base := w.rollout
	base.Name, base.Revision, base.Attached = "base", d, sites.EmptyList
	w.state.DesiredState = &sites.DesiredState{
		Site: "ship", Spec: w.spec, Rollouts: []sites.Rollout{base}, Withdrawals: withdrawals,
	}
	return w.follow(sites.Documents{d: doc})
}

// follow gives the site w.state, and returns its row after the download.
func (w *world) follow(docs sites.Documents) api.CentreStatus {
	w.t.Helper()
	w.must(w.storeState(w.t.Context(), "ship", w.state, docs))
	p, err := w.pass(w.t.Context())
	w.must(err)
	if w.scheduleDownload(w.t.Context(), p); w.downloads.done != nil {
		<-w.downloads.done
	}
	_, _ = w.downloads.ended()
	p, err = w.pass(w.t.Context())
	w.must(err)
	return p.status()
}

// is checks the state and the problem of a row, and all tags of the site.
func (w *world) is(row api.CentreStatus, state, problem, images string) {
	w.t.Helper()
	tags, _, _ := w.Meta.Tags("app", "", 100)
	if row.State != state || !strings.Contains(row.Problem, problem) || len(tags) != len(strings.Fields(images)) {
		w.t.Fatalf("%s (%s) with %v, want %s (%s) with %s", row.State, row.Problem, tags, state, problem, images)
	}
	for text := range strings.FieldsSeq(images) {
		if now, _ := w.Meta.ResolveTag("app", image(text).Tag); now.Digest != image(text).Digest {
			w.t.Fatalf("the site does not have %s", text)
		}
	}
}

func TestWhatPodsUseStays(t *testing.T) {
	w := newWorld(t)
	w.is(w.want("a=1 b=2 c=3"), "Ready", "", "a=1 b=2 c=3")
	w.pods.Add([]sites.Image{image("a=1"), image("b=2")})
	bad := api.Withdrawal{ID: "x", Repository: "app", Tag: "a", Digest: image("a=1").Digest}
	w.is(w.want("a=1 c=3", bad), "Ready", "app:a stays: it is withdrawn, but pods use it", "a=1 b=2 c=3")
	w.pods, w.away = sites.Set{}, errors.New("the API is away")
	w.is(w.want("a=1 c=3", bad), "Ready", "it is not known", "a=1 b=2 c=3")
	w.away = nil
	w.is(w.want("a=1 c=3", bad), "Ready", "", "c=3")
	if all, _ := w.Meta.StoredManifests("app", false); len(all) != 1 {
		t.Errorf("the site has %d images, want 1", len(all))
	}
}

func TestAFailureKeepsTheExistingTags(t *testing.T) {
	w := newWorld(t)
	w.want("a=1 b=1")
	w.is(w.want("a=2 b=lost c=2"), "Failed", "app:b: no such image", "a=1 b=1 c=2")
	w.refused = image("b=3").Digest
	w.is(w.want("a=2 b=3 c=2"), "Failed", "app:b: not signed", "a=1 b=1 c=2")
	w.refused = ""
	w.must(w.Meta.SetTagRules(t.Context(), []meta.TagRule{{Repositories: "app", Tags: "b"}}, "ann"))
	w.is(w.want("a=2 b=3 c=2"), "Failed", "rule at the site", "a=1 b=1 c=2")
	w.must(w.Meta.SetTagRules(t.Context(), nil, "ann"))
	w.free = 1024
	w.is(w.want("a=2 b=4 c=2"), "Failed", "disk full: 2.0 KiB needed, 1.0 KiB free", "a=1 b=1 c=2")
	w.free = 3000 // less than the estimate, but enough
	w.is(w.want("a=2 b=4 c=2"), "Ready", "", "a=2 b=4 c=2")
}

func TestOnlyANewerStateCounts(t *testing.T) {
	w := newWorld(t)
	w.want("a=1")
	older := w.state
	w.want("a=2")
	if err := w.storeState(t.Context(), "ship", older, nil); !errors.Is(err, sites.ErrOlder) {
		t.Errorf("an older state: %v", err)
	}
	older.Order = sites.Order{Epoch: "two"}
	if err := w.storeState(t.Context(), "ship", older, nil); !errors.Is(err, sites.ErrEpoch) {
		t.Errorf("a state of an unknown epoch: %v", err)
	}
	w.state.Order = sites.Order{Epoch: "two", Follows: "one"}
	w.is(w.want("a=3"), "Ready", "", "a=3")
}
