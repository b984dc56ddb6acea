package webhook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// queueWithChanges returns a new queue, for which n tags wait in their histories.
func queueWithChanges(t *testing.T, store *meta.Store, n int) *queue {
	t.Helper()
	payload := []byte(`{"schemaVersion":2}`)
	q, err := loadQueue(store, "1234", time.UnixMilli(1))
	for i := range n {
		err = errors.Join(err, store.PutManifest(t.Context(), meta.PutManifest{
			Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
			Tags: []meta.Tag{meta.Tag(fmt.Sprint("v", i))},
		}))
	}
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func mustRead(t *testing.T, q *queue) {
	t.Helper()
	if err := q.readChanges(resource.Webhook{}); err != nil {
		t.Fatal(err)
	}
}

func TestChangesAreReadUntilTheQueueHasThemAll(t *testing.T) {
	q := queueWithChanges(t, metatest.OpenWith(t, metatest.Config{}), pageMax+30)
	for range queueMax - pageMax {
		q.add(event{})
	}
	mustRead(t, q)
	for range queueMax {
		q.drop()
	}
	if mustRead(t, q); q.size != 30 {
		t.Errorf("%d events follow the full queue, want 30", q.size)
	}
	if n := testing.AllocsPerRun(3, func() { mustRead(t, q) }); n > 50 {
		t.Errorf("a reading without changes takes %.0f allocations", n)
	}
}

func TestDeadLettersAreStoredTogetherAndBeforeTheirPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		allowed := 1000
		store := metatest.OpenWith(t, metatest.Config{Before: func(context.Context) error {
			if allowed--; allowed < 0 {
				return errors.New("broken")
			}
			return nil
		}})
		q := queueWithChanges(t, store, 20)
		mustRead(t, q)
		err := q.save(t.Context())
		w := worker{Sender: &Sender{Config: Config{Log: slog.New(slog.DiscardHandler)}}, queue: q}
		allowed = 1
		for err == nil && q.size > 0 {
			_, err = w.giveUp(t.Context(), resource.Webhook{}, event{})
		}
		if s, err := Status(store.DB, resource.Webhook{UID: q.uid}); err != nil || s.DeadLetters != 20 || s.Waiting != 20 {
			t.Errorf("after one command, %d events are dead and %d wait, want 20 each (%v)", s.DeadLetters, s.Waiting, err)
		}
	})
}
