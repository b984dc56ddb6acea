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
	if err := q.readChanges(resource.Webhook{}, new(changeList)); err != nil {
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
		w := worker{Sender: &Sender{Log: slog.New(slog.DiscardHandler)}, queue: q}
		allowed = 1
		for err == nil && q.size > 0 {
			_, err = w.giveUp(t.Context(), resource.Webhook{}, event{})
		}
		if s, err := Status(store.DB, resource.Webhook{UID: q.uid}); err != nil || s.DeadLetters != 20 || s.Waiting != 20 {
			t.Errorf("after one command, %d events are dead and %d wait, want 20 each (%v)", s.DeadLetters, s.Waiting, err)
		}
	})
}

func TestANewQueueReadsOnlyTheTagsAfterAMark(t *testing.T) {
	now := time.Date(2030, time.March, 1, 0, 0, 0, 0, time.UTC)
	store := metatest.OpenWith(t, metatest.Config{Now: func() time.Time { return now }})
	const old = 300
	queueWithChanges(t, store, old)
	index, at, err := store.LastChange()
	if err != nil {
		t.Fatal(err)
	}
	now = at.Add(time.Second)
	pushTag(t, store, "app", "new")

	read := func(created time.Time) int {
		q, err := loadQueue(store, "1234", created)
		if err != nil {
			t.Fatal(err)
		}
		q.skipTo(logMark{index, at})
		mustRead(t, q)
		return q.size
	}
	if got := read(now.Add(-time.Hour)); got != old+1 {
		t.Errorf("a queue from before the mark has %d events, want %d", got, old+1)
	}
	if got := read(at); got < 2 {
		t.Errorf("a queue from the time of the mark has %d events, and misses those of that time", got)
	}
	if got := read(now); got != 1 {
		t.Errorf("a queue from after the mark has %d events, want 1", got)
	}
	if n := testing.AllocsPerRun(3, func() { read(now) }); n > old/2 {
		t.Errorf("a new queue takes %.0f allocations beside %d tags", n, old)
	}
}

func pushTag(t *testing.T, store *meta.Store, repo meta.RepoName, tag meta.Tag) {
	t.Helper()
	payload := []byte(`{"schemaVersion":2}`)
	err := store.PutManifest(t.Context(), meta.PutManifest{
		Repo: repo, Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
		Tags: []meta.Tag{tag},
	})
	if err != nil {
		t.Fatal(err)
	}
}
