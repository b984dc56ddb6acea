package webhook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// workerOfNewLeader returns a worker that knows only the stored state.
func workerOfNewLeader(t *testing.T, store *meta.Store, hook resource.Webhook) *worker {
	t.Helper()
	q, err := loadQueue(store, hook.UID, hook.Created)
	if err != nil {
		t.Fatal(err)
	}
	return &worker{Sender: &Sender{Log: slog.New(slog.DiscardHandler)}, hook: hook, queue: q}
}

// A checkModel predicts the checks of one webhook. The zero value is the state after a change.
type checkModel struct {
	done     bool
	problem  string
	failures int
	next     time.Time
}

// round reports whether a check is due, and records its result.
func (m *checkModel) round(result error) bool {
	if m.done || time.Now().Before(m.next) {
		return false
	}
	if result == nil || errors.Is(result, errUnclear) {
		*m = checkModel{done: true}
		return true
	}
	if m.problem == "" { // later failures differ only in their port
		m.problem = checkFailed + result.Error()
	}
	m.next = time.Now().Add(min(time.Second<<min(m.failures, 6), time.Minute))
	m.failures++
	return true
}

// checkRound runs the steps of a round that concern the check. It reports whether the worker has connected.
func checkRound(t *testing.T, w *worker, result error) (connected bool) {
	t.Helper()
	w.queue.forgetOldCheck(w.hook)
	err := w.queue.save(t.Context())
	if err == nil && !w.hook.Suspend && w.queue.needsCheck(w.hook) {
		err = w.checkIfDue(t.Context(), w.hook, func(context.Context) error {
			connected = true
			return result
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return connected
}

func TestRepeatedChecksFollowAModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, hook := metatest.OpenWith(t, metatest.Config{}), resource.Webhook{UID: "1234"}
		w, random := workerOfNewLeader(t, store, hook), rand.New(rand.NewPCG(1, 0))
		var m checkModel
		for step := range 2000 {
			result := fmt.Errorf("read tcp 127.0.0.1:%d: connection reset", step)
			switch random.IntN(40) {
			case 0, 1:
				hook.URL, m = fmt.Sprint(step), checkModel{}
			case 2: // a suspension, and its end at another leader
				w.hook.Suspend = true
				checkRound(t, w, nil)
				w, m = workerOfNewLeader(t, store, hook), checkModel{}
			case 3:
				w, m = workerOfNewLeader(t, store, hook), checkModel{done: m.done, problem: m.problem}
			case 4:
				w.queue.markReached(hook)
				m = checkModel{done: true}
			case 5:
				result = nil
			case 6:
				result = errUnclear
			default:
				<-time.After(time.Duration(random.IntN(30)) * time.Second)
			}

			w.set(hook)
			if got, want := checkRound(t, w, result), m.round(result); got != want {
				t.Fatalf("step %d: connected %t, want %t", step, got, want)
			}
			if s, err := Status(store.DB, hook); err != nil || s.Problem != m.problem {
				t.Fatalf("step %d: got %q, %v; want %q", step, s.Problem, err, m.problem)
			}
		}
	})
}

func TestAChangeEndsTheCheckOfTheFormerURL(t *testing.T) {
	hook := resource.Webhook{UID: "1234", URL: "wrong"}
	w := workerOfNewLeader(t, metatest.OpenWith(t, metatest.Config{}), hook)
	for _, when := range []string{"during", "before"} {
		err := w.checkIfDue(t.Context(), hook, func(ctx context.Context) error {
			w.set(resource.Webhook{UID: hook.UID, URL: "right"})
			if ctx.Err() == nil {
				t.Errorf("a change %s the check does not end it", when)
			}
			return errSilent
		})
		if got := w.queue.state.Check.Problem; err != nil || got != "" {
			t.Errorf("a change %s the check: got %q, %v", when, got, err)
		}
	}
}
