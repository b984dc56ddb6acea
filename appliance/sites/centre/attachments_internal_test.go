package centre

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A world is a centre that rolls out the repository app to the site ship.
type world struct {
	*Centre
	t testing.TB
}

const shipSecret = sites.SecretPrefix + "ship_secret"

func newWorld(t testing.TB) world {
	w := world{t: t, Centre: New(Config{
		Meta: metatest.Open(t), Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Term: func(context.Context) (uint64, error) { return 1, nil },
	})}
	w.put(resource.SiteKind, "ship", `{"metadata":{"name":"ship"}}`)
	w.put(string(loginKind), "ship", fmt.Sprintf(`{"secretHash":%q}`, sites.HashSecret(shipSecret)))
	w.put(resource.RolloutKind, "base", `{"metadata":{"name":"base"},"spec":{"images":[{"repository":"app"}]}}`)
	return w
}

func (w world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w world) put(kind, name, doc string) {
	w.t.Helper()
	_, err := w.Meta.PutResource(w.t.Context(), meta.Resource{Kind: kind, Name: name, Doc: []byte(doc)})
	w.must(err)
}

// push stores a manifest that differs by its name, and lists the entries.
func (w world) push(name string, entries []digest.Digest, tags ...meta.Tag) digest.Digest {
	w.t.Helper()
	listed := make([]string, len(entries))
	for n, d := range entries {
		listed[n] = fmt.Sprintf(`{"mediaType":%q,"digest":%q}`, ocispec.MediaTypeImageIndex, d)
	}
	payload := fmt.Appendf(nil, `{"manifests":[%s],"annotations":{"name":%q}}`, strings.Join(listed, ","), name)
	d := digest.FromBytes(payload)
	w.must(w.Meta.PutManifest(w.t.Context(), meta.PutManifest{
		Repo: "app", Digest: d, MediaType: ocispec.MediaTypeImageIndex, Payload: payload, Manifests: entries, Tags: tags,
	}))
	return d
}

func (w world) sign(d digest.Digest) { w.push(d.String(), nil, meta.AttachedTags(d)[1]) }

func (w world) sync(r sites.Report) sites.State {
	w.t.Helper()
	w.must(w.resolveAll(w.t.Context()))
	state, err := w.Sync(w.t.Context(), Sync{Site: "ship", Secret: shipSecret, Report: r})
	w.must(err)
	return state
}

func TestALateSignatureChangesTheStateButNotTheRevision(t *testing.T) {
	w := newWorld(t)
	platform := w.push("platform", nil)
	w.push("index", []digest.Digest{platform}, "1")
	before := w.sync(sites.Report{})
	w.sign(platform)
	after := w.sync(sites.Report{State: before.State})
	if after.DesiredState == nil || after.Rollouts[0].Revision != before.Rollouts[0].Revision {
		t.Fatalf("the state was %+v, and is %+v", before.DesiredState, after.DesiredState)
	}
	if w.sync(sites.Report{State: after.State}).DesiredState != nil {
		t.Error("the centre repeats a state that the site has")
	}
	if w.sync(sites.Report{State: after.State, Unlisted: true}).DesiredState == nil {
		t.Error("an upgraded site does not get the full state")
	}
	list := after.Rollouts[0].Attached
	_, err := w.Revision(shipSecret, list)
	w.must(err)
	w.must(w.Meta.DeleteResource(t.Context(), resource.RolloutKind, "", "base"))
	if _, err := w.Revision(shipSecret, list); err == nil {
		t.Error("a site reads a list that none of its rollouts has")
	}
	w.sync(sites.Report{})
	if w.revisions.Lists.Has(list) {
		t.Error("the list of a deleted rollout is still stored")
	}
}

func TestADiskNamesAnImageThatIsNotCompletelyHere(t *testing.T) {
	w := newWorld(t)
	w.push("index", []digest.Digest{digest.FromString("absent")}, "1")
	d, err := w.Disk(t.Context(), api.SiteDiskRequest{Sites: []string{"ship"}})
	if err != nil || len(d.Lacking) != 1 || !strings.Contains(d.Lacking[0], "app:1") {
		t.Errorf("the disk lacks %q: %v", d.Lacking, err)
	}
}

func TestNoSiteIsReadyWhileTheRolloutsCannotBeUpdated(t *testing.T) {
	w := newWorld(t)
	w.push("image", nil, "1")
	state := w.sync(sites.Report{})
	revision := state.Rollouts[0].Revision
	w.sync(sites.Report{State: state.State, Rollouts: []sites.RolloutReport{{Name: "base", Revision: revision}}})
	table, err := w.table(t.Context())
	w.must(err)
	s, l, err := w.authenticate(shipSecret)
	w.must(err)
	for stalled, want := range map[error]string{nil: api.StateReady, meta.ErrFull: api.StateWaiting} {
		table.stalled = stalled
		if row := table.row(s, l, nil); row.State != want {
			t.Errorf("after %v, the site is %s, want %s", stalled, row.State, want)
		}
	}
}

// BenchmarkLook looks at an unchanged rollout of 500 images. Each has three platforms and four signatures.
func BenchmarkLook(b *testing.B) {
	w := newWorld(b)
	for n := range 500 {
		var all []digest.Digest
		for platform := range 3 {
			all = append(all, w.push(fmt.Sprint(n, platform), nil))
		}
		for _, d := range append(all, w.push("index", all, meta.Tag(fmt.Sprint(n)))) {
			w.sign(d)
		}
	}
	for b.Loop() {
		w.resolver.index = 0
		w.must(w.resolveAll(b.Context()))
	}
}
