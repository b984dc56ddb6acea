package webhook

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A modelWorker is a worker with the tags that it must send next.
type modelWorker struct {
	*worker
	want []meta.Tag
}

func newModelWorker(t *testing.T, s *Sender, uid string, created time.Time) *modelWorker {
	t.Helper()
	q, err := loadQueue(s.Meta, uid, created)
	if err != nil {
		t.Fatal(err)
	}
	hook := resource.Webhook{UID: uid, Repositories: []string{"app" + uid}}
	return &modelWorker{worker: &worker{Sender: s, hook: hook, queue: q, changed: make(chan struct{}, 1)}}
}

// send takes the events as a woken worker does, and compares them with the model.
func (w *modelWorker) send(t *testing.T) {
	t.Helper()
	w.idle.remove(w.worker)
	if err := w.readEvents(w.hook, new(changeList)); err != nil {
		t.Fatal(err)
	}
	var got []meta.Tag
	for e, waits := w.queue.first(); waits; e, waits = w.queue.first() {
		got = append(got, e.Tag)
		w.queue.drop()
	}
	if slices.Sort(got); !slices.Equal(got, w.want) {
		t.Fatalf("%s gets %q, want %q", w.hook.UID, got, w.want)
	}
	w.want = nil
}

func (w *modelWorker) woken() bool {
	select {
	case <-w.changed:
		return true
	default:
		return false
	}
}

func TestIdleWorkersAreWokenOnlyForTheirEventsAndGetEachOnce(t *testing.T) {
	now := time.Date(2030, time.March, 1, 0, 0, 0, 0, time.UTC)
	store := metatest.OpenWith(t, metatest.Config{Now: func() time.Time { return now }})
	s, random := New(Config{Meta: store}), rand.New(rand.NewPCG(1, 0))
	all := make([]*modelWorker, 5)
	for i := range all {
		all[i] = newModelWorker(t, s, fmt.Sprint(i), now)
		s.idle.add(all[i].worker, all[i].hook)
	}
	someRepo := func() string { return fmt.Sprint("app", random.IntN(2*len(all))) }

	for step := range 300 {
		now = now.Add(time.Duration(random.IntN(2)) * time.Millisecond)
		repo, tag := meta.RepoName(someRepo()), meta.Tag(fmt.Sprintf("v%04d", step))
		pushTag(t, store, repo, tag)
		for _, w := range all {
			if w.hook.Wants(resource.PushEvent, repo) {
				w.want = append(w.want, tag)
			}
		}
		if w := all[random.IntN(len(all))]; random.IntN(4) == 0 { // new settings must bring no old event
			w.send(t)
			w.hook.Repositories = []string{someRepo()}
			s.idle.add(w.worker, w.hook)
		}
		if random.IntN(2) == 0 {
			continue
		}

		s.idle.read()
		for _, w := range all {
			if woken := w.woken(); woken != (len(w.want) > 0) {
				t.Fatalf("step %d: %s is woken = %t with the events %q", step, w.hook.UID, woken, w.want)
			} else if woken {
				w.send(t)
				s.idle.add(w.worker, w.hook)
			}
		}
	}
}
