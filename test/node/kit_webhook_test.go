package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/faketime"
)

// A receiver is a program that gets events.
type receiver struct {
	*httptest.Server
	status atomic.Int32 // of its answers; 0 means 204
	asked  atomic.Int32 // counts all requests
	later  atomic.Bool  // whether a refusal asks for a pause of an hour
	slow   atomic.Bool  // whether it answers some time after it has accepted an event

	mu  sync.Mutex // guards got
	got []delivery
}

// A delivery is a request that a receiver has accepted.
type delivery struct {
	header http.Header
	body   []byte
}

func newReceiver(t *testing.T) *receiver {
	t.Helper()
	r := &receiver{}
	r.Server = faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err != nil {
			t.Error(err)
		}
		r.asked.Add(1)
		if status := r.status.Load(); status != 0 {
			if r.later.Load() {
				w.Header().Set("Retry-After", "3600")
			}
			http.Error(w, "not now", int(status))
			return
		}
		r.mu.Lock()
		r.got = append(r.got, delivery{req.Header, body})
		r.mu.Unlock()
		if r.slow.Load() {
			wait.For(req.Context(), 300*time.Millisecond)
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) deliveries() []delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got)
}

// events returns type and subject of the CloudEvents, each once, in the order in which they came first.
func (r *receiver) events(t *testing.T) (all []string) {
	t.Helper()
	ids := map[string]bool{}
	for _, d := range r.deliveries() {
		var e struct{ ID, Type, Subject string }
		if err := json.Unmarshal(d.body, &e); err != nil {
			t.Fatal(err)
		}
		if !ids[e.ID] {
			ids[e.ID] = true
			all = append(all, e.Type+" "+e.Subject)
		}
	}
	return all
}

// gets waits until the receiver has got exactly these events.
func (r *receiver) gets(t *testing.T, want ...string) {
	t.Helper()
	waitFor(t, func() error {
		if got := r.events(t); !slices.Equal(got, want) {
			return fmt.Errorf("events %q, want %q", got, want)
		}
		return nil
	})
}

// applyWebhook applies a Webhook named ci that sends to r.
func (n *node) applyWebhook(r *receiver, spec string) {
	n.t.Helper()
	n.apply("apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: ci}\n" +
		"spec: {url: '" + r.URL + "/hook', addresses: Loopback" + spec + "}")
}
