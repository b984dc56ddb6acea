package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/manifest/ocischema"
	"github.com/distribution/distribution/v3/notifications"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestEventsAreNamedAfterWhatHappened(t *testing.T) {
	for want, c := range map[string]meta.TagChange{
		resource.PushEvent:     {TagEvent: meta.TagEvent{Change: meta.ChangePush, Actor: "alice"}},
		resource.TagMovedEvent: {TagEvent: meta.TagEvent{Change: meta.ChangePush, Actor: "alice"}, Before: "sha256:1"},
		resource.DeleteEvent:   {TagEvent: meta.TagEvent{Change: meta.ChangeDelete, Actor: "import"}, Before: "sha256:1"},
		resource.ImportEvent:   {TagEvent: meta.TagEvent{Change: meta.ChangePush, Actor: "alice: import"}},
	} {
		if got := eventOf(change{TagChange: c}).Kind; got != want {
			t.Errorf("%+v is %s, want %s", c, got, want)
		}
	}
}

// logFaults refuses as many commands as broken says.
type logFaults struct{ broken int }

func (f *logFaults) before(context.Context) error {
	if f.broken > 0 {
		f.broken--
		return errors.New("broken")
	}
	return nil
}

// TestPullsAreBounded notes more pulls than may wait, while nobody takes them.
func TestPullsAreBounded(t *testing.T) {
	var faults logFaults
	store := metatest.OpenWith(t, metatest.Config{Before: faults.before})
	var n pullBuffer
	added := 0
	fill := func() {
		for n.add("1234", event{ID: fmt.Sprintf("%06d", added), Kind: resource.PullEvent, Repo: "app", Tag: "v1"}) {
			added++
		}
	}
	fill()
	faults.broken = 1
	if err := n.store(t.Context(), store, "1234"); err == nil {
		t.Fatal("nothing was broken")
	}
	for range 2 { // the second time, all records are full
		if err := n.store(t.Context(), store, "1234"); err != nil {
			t.Fatal(err)
		}
		fill()
	}
	if want := pullsMax + pullPagesMax*pageMax; added != want {
		t.Errorf("%d events wait, want %d", added, want)
	}
	q, err := loadQueue(store, "1234", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	got := 0
	for got < added {
		for range 2 { // what is not saved yet is added once
			if err := q.addPulls(); err != nil {
				t.Fatal(err)
			}
		}
		if q.size == 0 || q.size > pullsQueueMax {
			t.Fatalf("%d events are in the queue after %d", q.size, got)
		}
		for e, waits := q.first(); waits; e, waits = q.first() {
			if want := fmt.Sprintf("%06d", got); e.ID != want {
				t.Fatalf("got event %s, want %s", e.ID, want)
			}
			q.drop()
			got++
		}
		if err := errors.Join(q.save(t.Context()), n.store(t.Context(), store, "1234")); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := pullsKind.List(store.DB); err != nil || len(left) != 0 || len(n.events) != 0 {
		t.Errorf("%d records are left (%v)", len(left), err)
	}
}

// An address returns the URLs of manifests.
type address struct{ notifications.URLBuilder }

// BuildManifestURL implements notifications.URLBuilder.
func (address) BuildManifestURL(name reference.Named) (string, error) {
	d, _ := name.(reference.Canonical)
	return "https://r.test/v2/" + name.Name() + "/manifests/" + d.Digest().String(), nil
}

// TestAPullIsNotifiedAsByDistribution compares the envelope with the one that Distribution makes.
func TestAPullIsNotifiedAsByDistribution(t *testing.T) {
	m, err := ocischema.FromStruct(ocischema.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest,
		Layers: []ocispec.Descriptor{},
	})
	if err != nil {
		t.Fatal(err)
	}
	_, payload, err := m.Payload()
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodGet, "https://r.test/v2/team/app/manifests/v1", nil)
	r.Header.Set("User-Agent", "containerd/2")
	e := event{
		ID: "1", Kind: resource.PullEvent, Repo: "team/app", Tag: "v1", Digest: digest.FromBytes(payload),
		MediaType: ocispec.MediaTypeImageManifest, Size: int64(len(payload)), Time: time.Now(), Actor: "ci",
		Request: &requestInfo{Address: r.RemoteAddr, UserAgent: r.UserAgent(), Instance: "2"},
	}
	sent := make(chan []byte, 1)
	program := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		sent <- body
	}))
	defer program.Close()
	to := notifications.NewEndpoint("test", program.URL, notifications.EndpointConfig{Timeout: time.Minute})
	defer func() { _ = to.Close() }()
	b := notifications.NewBridge(address{}, notifications.SourceRecord{Addr: "r.test", InstanceID: "2"},
		notifications.ActorRecord{Name: "ci"}, notifications.NewRequestRecord("1", r), to, false)
	name, err := reference.WithName("team/app")
	if err == nil {
		err = b.ManifestPulled(name, m, distribution.WithTag("v1"))
	}
	if err != nil {
		t.Fatal(err)
	}
	var theirs, ours struct{ Events []map[string]any }
	if err := json.Unmarshal(<-sent, &theirs); err != nil {
		t.Fatal(err)
	}
	body, err := e.encode(resource.Distribution, "https", "r.test")
	if err == nil {
		err = json.Unmarshal(body, &ours)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"id", "timestamp"} { // are made with each event
		theirs.Events[0][key] = ours.Events[0][key]
	}
	if !reflect.DeepEqual(ours, theirs) {
		t.Errorf("got  %v\nwant %v", ours, theirs)
	}
}

func TestAQueueIsLoadedAsItWasSaved(t *testing.T) {
	var faults logFaults
	store := metatest.OpenWith(t, metatest.Config{Before: faults.before})
	began := time.Now().Truncate(time.Millisecond)
	var changes []change
	for i := range 3*pageMax + 10 {
		c := meta.TagChange{Repo: "app", Tag: meta.Tag(fmt.Sprintf("v%04d", i)), TagEvent: meta.TagEvent{
			Generation: 1, Change: meta.ChangePush, Time: began.Add(time.Duration(i/100) * time.Millisecond), // 100 at a time
		}}
		changes = append(changes, change{c, idOf(c), aliasOf(store, c)})
	}
	const sent = pageMax + 5
	load := func() *queue {
		q, err := loadQueue(store, "1234", began)
		if err != nil {
			t.Fatal(err)
		}
		return q
	}
	q := load()
	q.collect(resource.Webhook{}, changes[:2*pageMax+50]) // ends between two changes of the same time
	for range sent {
		q.drop()
	}
	if err := q.save(t.Context()); err != nil {
		t.Fatal(err)
	}
	q.collect(resource.Webhook{}, changes)
	faults.broken = 1
	if err := q.save(t.Context()); err == nil {
		t.Fatal("nothing was broken")
	}
	q = load() // as another leader, which reads the changes again
	q.collect(resource.Webhook{}, changes)
	q.collect(resource.Webhook{}, changes)
	var got, want []meta.Tag
	for _, c := range changes[sent:] {
		want = append(want, c.Tag)
	}
	for e, waits := q.first(); waits; e, waits = q.first() {
		got = append(got, e.Tag)
		q.drop()
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d events from %v, want %d from %v", len(got), got[:1], len(want), want[:1])
	}
	if err := q.save(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left, err := pageKind.List(store.DB); err != nil || len(left) != 1 || load().size != 0 {
		t.Errorf("%d records are left, want the one with the position (%v)", len(left), err)
	}
	if err := forget(t.Context(), store); err != nil {
		t.Fatal(err)
	}
	if left, err := pageKind.List(store.DB); err != nil || len(left) != 0 {
		t.Errorf("%d records are left of a webhook that does not exist (%v)", len(left), err)
	}
}
