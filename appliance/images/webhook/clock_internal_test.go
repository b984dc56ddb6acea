package webhook

import (
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestAStepOfTheClockLosesAndRepeatsNoEvent(t *testing.T) {
	for _, by := range []time.Duration{1000 * time.Hour, -1000 * time.Hour} {
		now := time.Date(2030, time.March, 1, 0, 0, 0, 0, time.UTC)
		store := metatest.OpenWith(t, metatest.Config{Now: func() time.Time { return now }})
		q, err := loadQueue(store, "1234", now)
		if err != nil {
			t.Fatal(err)
		}
		push := func(tag meta.Tag) {
			now = now.Add(time.Second)
			payload := []byte(`{"schemaVersion":2}`)
			err := store.PutManifest(t.Context(), meta.PutManifest{
				Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
				Tags: []meta.Tag{tag},
			})
			err2 := q.readChanges(resource.Webhook{Events: []string{resource.PushEvent}}, new(changeList))
			if err != nil || err2 != nil {
				t.Fatal(err, err2)
			}
		}
		push("before")
		step := meta.Step{From: now, To: now.Add(by), Since: time.UnixMilli(1), Cause: meta.CauseAccept}
		if err := store.SetClock(t.Context(), step, 0, ""); err != nil {
			t.Fatal(err)
		}
		now = step.To
		if push("after"); q.size != 2 {
			t.Errorf("%s: %d events for two pushes", by, q.size)
		}
	}
}
