package node_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// shows waits until the Webhook ci has the text in its JSON.
func (n *node) shows(t *testing.T, text string) {
	t.Helper()
	waitFor(t, func() error {
		s := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/webhooks/ci", "", nil)
		if !strings.Contains(s, text) {
			return fmt.Errorf("object %s, want %s", s, text)
		}
		return nil
	})
}

// startForHooks starts a node that notices changes of Webhook objects soon.
func startForHooks(t *testing.T, data string) *node {
	t.Helper()
	return start(t, appliance.Config{Data: data, HealthTime: 100 * time.Millisecond})
}

// The headers and types are those that each program checks in its source code.
func TestWellKnownProgramsGetWhatTheyCheck(t *testing.T) {
	faketime.Parallel(t)
	const structured, signed = "application/cloudevents+json; charset=utf-8", "the signature"
	programs := []struct {
		name, spec, kind string
		header           map[string]string
	}{
		{"cloudevents-sdk", "'", "dev.skerry.push", map[string]string{"Content-Type": structured, "X-Signature": ""}},
		{"flux-generic-hmac", "', secretName: key", "dev.skerry.push", map[string]string{
			"X-Signature": signed, "X-Hub-Signature-256": signed, "Content-Type": structured,
		}},
		{"go-github", "', secretName: key, format: GitHub", "dev.skerry.push", map[string]string{
			"X-Hub-Signature-256": signed, "Content-Type": "application/json", "X-GitHub-Event": "push",
		}},
		{"image-updater", "/webhook?type=cloudevents', secretName: headers", "dev.skerry.image.push", map[string]string{
			"X-Webhook-Secret": "s3cret", "Content-Type": structured, "X-Signature": "",
		}},
	}
	n := startForHooks(t, t.TempDir())
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: key}\nstringData: {secret: s3cret}")
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: headers}\nstringData: {header.X-Webhook-Secret: s3cret}")
	receivers := make([]*receiver, len(programs))
	for i, p := range programs {
		receivers[i] = newReceiver(t)
		n.apply("apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: " + p.name + "}\n" +
			"spec: {events: [Push], addresses: Loopback, url: '" + receivers[i].URL + p.spec + "}")
	}
	n.push("team/app", "v1", []byte("one"))
	for i, p := range programs {
		receivers[i].gets(t, p.kind+" team/app:v1")
		got := receivers[i].deliveries()[0]
		mac := hmac.New(sha256.New, []byte("s3cret"))
		mac.Write(got.body)
		for name, want := range p.header {
			want = strings.Replace(want, signed, "sha256="+hex.EncodeToString(mac.Sum(nil)), 1)
			if got.header.Get(name) != want {
				t.Errorf("%s: %s is %q, want %q", p.name, name, got.header.Get(name), want)
			}
		}
		var e struct {
			SpecVersion, Source string
			Data                struct{ Repository, Tag, Digest string }
		}
		if err := json.Unmarshal(got.body, &e); err != nil || e.SpecVersion != "1.0" || e.Data.Repository != "team/app" ||
			e.Data.Tag != "v1" || e.Data.Digest == "" || !strings.HasPrefix(e.Source, "http://") {
			t.Errorf("%s: %s (%v)", p.name, got.body, err)
		}
	}
}

func TestAWebhookDoesNotShowTheHeadersOfItsSecret(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	r.status.Store(http.StatusUnauthorized)
	n := startForHooks(t, t.TempDir())
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: ci}\nstringData: {header.Authorization: Bearer not now}")
	n.applyWebhook(r, ", secretName: ci")
	n.push("app", "v1", []byte("one"))
	n.shows(t, `"problem":"the endpoint responded with status 401: (hidden)"`) // the answer quotes the token
}

func TestAProgramThatAsksForAPauseGetsNoRequests(t *testing.T) {
	t.Parallel()
	for status, advice := range map[int32]string{
		http.StatusTooManyRequests: "it asks for a pause of 1h0m0s",
		http.StatusGone:            "no more requests until you change spec.url or spec.sendAgain",
	} {
		faketime.Run(t, fmt.Sprint(status), func(t *testing.T) {
			r, data := newReceiver(t), t.TempDir()
			r.status.Store(status)
			r.later.Store(true)
			n := startForHooks(t, data)
			n.applyWebhook(r, ", events: [Push]")
			n.push("app", "v1", []byte("one"))
			n.shows(t, advice)
			n.stop()
			n = startForHooks(t, data)
			n.applyWebhook(r, ", events: [Push], retryFor: 1ms") // the registry looks at the event again, and gives it up
			n.shows(t, `"waiting":0,"problem":"the endpoint responded`)
			n.shows(t, `"deadLetters":1`)
			if got := r.asked.Load(); got != 1 {
				t.Errorf("%d requests, want 1", got)
			}
			r.status.Store(0)
			n.applyWebhook(r, ", events: [Push], sendAgain: now")
			r.gets(t, "dev.skerry.push app:v1")
			n.shows(t, `"status":{"waiting":0,"deadLetters":0}`)
		})
	}
}
