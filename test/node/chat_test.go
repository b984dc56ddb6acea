package node_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// hears waits for a message with a text.
func (r *receiver) hears(t *testing.T, text string) {
	t.Helper()
	waitFor(t, func() error {
		var all []string
		for _, d := range r.deliveries() {
			all = append(all, string(d.body))
		}
		if !strings.Contains(strings.Join(all, ""), text) {
			return fmt.Errorf("no message has %q: %s", text, all)
		}
		return nil
	})
}

func TestAChatIsGreetedOnceForEachURL(t *testing.T) {
	faketime.Parallel(t)
	const spec = ", format: Slack, addresses: Loopback, events: [Delete]"
	r := newReceiver(t)
	cfg := appliance.Config{Data: t.TempDir(), ObjectsDir: filepath.Join(t.TempDir(), "objects")}
	writeObjects(t, cfg.ObjectsDir, strings.Replace(webhookDoc(r.URL, spec), "name: ci", "name: file", 1))
	n := start(t, cfg)
	r.hears(t, "Hello. The webhook `file`")

	dryRun := api.ApplyRequest{Document: webhookDoc(r.URL, spec), DryRun: true}
	if _, err := n.client().ApplyObject(t.Context(), dryRun); err != nil {
		t.Fatal(err)
	}
	n.apply(webhookDoc(r.URL+"/suspended", spec+", suspend: true"))
	n.apply(webhookDoc(r.URL+"/right", spec))
	n.apply(webhookDoc(r.URL+"/right", spec+", retryFor: 1h"))
	r.hears(t, "Hello. The webhook `ci`")
	if got := r.asked.Load(); got != 2 {
		t.Errorf("%d requests, want 2", got)
	}

	r.status.Store(http.StatusNotFound)
	if notes := fmt.Sprint(n.apply(webhookDoc(r.URL+"/wrong", spec)).Warnings); !strings.Contains(notes, "greeting") {
		t.Errorf("the warnings are %s", notes)
	}
	n.shows(t, `"status":{"waiting":0,"deadLetters":0}`)
}

func TestAChatThatHasLostAMessageStaysAProblem(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), startForHooks(t, t.TempDir())
	r.status.Store(http.StatusBadRequest)
	n.applyWebhook(r, ", format: Slack, events: [Push], retryFor: 1ms")
	n.push("app", "v1", []byte("one"))
	n.shows(t, `status 400: not now","deadLetters":1`)

	r.status.Store(0)
	n.push("app", "v2", []byte("two"))
	n.shows(t, `"status":{"waiting":0,"deadLetters":1`)
}

func TestAChatHearsOfTheSecondQuota(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), startForHooks(t, t.TempDir())
	n.applyWebhook(r, ", format: Slack, events: [Problem]")
	for _, team := range []string{"shop", "payments"} {
		n.push(team+"/app", "v1", []byte("one"))
		n.apply(objectDoc("ResourceQuota", team, "namespace: "+team+", hard: {storage: 1}"))
		r.hears(t, "ffected: `"+team)
	}
}

func TestAChatHearsOfNoRepairForAnExpiredToken(t *testing.T) {
	faketime.Parallel(t)
	const day = 24 * time.Hour
	var days atomic.Int64
	r, n := newReceiver(t), start(t, appliance.Config{
		Data: t.TempDir(), HealthTime: 100 * time.Millisecond,
		Clock: func() time.Time { return time.Now().Add(time.Duration(days.Load()) * day) },
	})
	n.applyWebhook(r, ", format: Slack, events: [Problem]")
	if _, err := n.client().AddToken(t.Context(), "ci", api.TokenRequest{Expires: time.Now().Add(90 * day)}); err != nil {
		t.Fatal(err)
	}

	days.Store(77)
	r.hears(t, "The token ci expires")
	days.Store(91)
	r.hears(t, "has got worse: `The token ci expires")
	r.hears(t, "problems#tokenexpired")
	days.Store(98)
	r.hears(t, "may remain: `The token ci expired")
}

func TestAChatLosesOnlyAMessageThatItSinglesOut(t *testing.T) {
	faketime.Parallel(t)
	var notices atomic.Int32
	chat := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "has rejected a message") {
			notices.Add(1)
		}
		if r.URL.Path == "/deleted" || strings.Contains(string(body), "app:odd") {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(chat.Close)

	const spec = ", format: Slack, addresses: Loopback, events: [Push]"
	deleted, choosy := startForHooks(t, t.TempDir()), startForHooks(t, t.TempDir())
	deleted.apply(webhookDoc(chat.URL+"/deleted", spec))
	choosy.apply(webhookDoc(chat.URL, spec))
	deleted.push("app", "v1", []byte("one"))
	choosy.push("app", "odd", []byte("one"))
	choosy.push("app", "v1", []byte("two"))

	waitFor(t, func() error {
		if n := notices.Load(); n < 2 {
			return fmt.Errorf("%d notices", n)
		}
		return nil
	})
	choosy.shows(t, `"status":{"waiting":0,"deadLetters":1`)
	deleted.shows(t, `"waiting":1,"problem":"the endpoint responded with status 400`)
}
