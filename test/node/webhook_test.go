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

	"github.com/distribution/distribution/v3/notifications"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/faketime"
)

func TestAWebhookGetsEveryChangeOfATagInOrder(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "old", []byte("before"))
	wait.For(t.Context(), time.Second) // the time of an object has no fractions
	n.applyWebhook(r, ", repositories: ['team/*']")
	n.push("team/app", "v1", []byte("one"))
	n.push("other/app", "v1", []byte("one"))
	n.push("team/app", "v1", []byte("two"))
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/v1", "", nil)
	r.gets(t, "dev.skerry.push team/app:v1", "dev.skerry.tag.moved team/app:v1", "dev.skerry.delete team/app:v1")
	moved := r.deliveries()[1]
	var e struct {
		Source string
		Data   struct{ Image, Digest, PreviousDigest, Actor string }
	}
	if err := json.Unmarshal(moved.body, &e); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(e.Data.Image, "/team/app:v1") || e.Data.Digest == "" || e.Data.PreviousDigest == "" ||
		e.Data.Digest == e.Data.PreviousDigest || e.Data.Actor != "admin" || !strings.HasPrefix(e.Source, "http://") ||
		!strings.HasPrefix(moved.header.Get("Content-Type"), "application/cloudevents+json") {
		t.Errorf("%s: %s", moved.header, moved.body)
	}
}

func TestNoEventIsLostWhileTheReceiverIsDownAndTheNodeRestarts(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	r.status.Store(http.StatusServiceUnavailable)
	data := t.TempDir()
	n := start(t, appliance.Config{Data: data})
	n.applyWebhook(r, "")
	n.push("app", "v1", []byte("one"))
	n.push("app", "v1", []byte("two"))
	waitFor(t, func() error {
		if s := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/webhooks/ci", "", nil); !strings.Contains(s,
			`"problem":"the endpoint responded with status 503: not now"`) {
			return fmt.Errorf("object %s", s)
		}
		return nil
	})
	n.push("app", "v2", []byte("three"))
	n.stop()
	n = start(t, appliance.Config{Data: data})
	n.push("app", "v3", []byte("four"))
	r.status.Store(0)
	r.slow.Store(true)
	want := []string{
		"dev.skerry.push app:v1", "dev.skerry.tag.moved app:v1", "dev.skerry.push app:v2", "dev.skerry.push app:v3",
	}
	r.gets(t, want...)
	before := len(r.deliveries())
	n.stop()
	n = start(t, appliance.Config{Data: data})
	n.push("app", "v4", []byte("five"))
	r.gets(t, append(want, "dev.skerry.push app:v4")...)
	if got := len(r.deliveries()); got != before+1 {
		t.Errorf("%d requests after a quiet restart and a push, want 1", got-before)
	}
}

func TestNoEventIsLostWhenAnotherNodeLeads(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	r.status.Store(http.StatusBadGateway)
	nodes, client, password := startThree(t, func(_ int, c *appliance.Config) {
		c.VoteAfter, c.Election = time.Millisecond, quickVoters // only a voter can take over
	})
	n := &node{t: t, url: "https://" + nodes[0].Addr().String(), password: password, over: client}
	n.applyWebhook(r, ", events: [Push]")
	var want []string
	for i := range 4 {
		repo := fmt.Sprint("app", i)
		n.push(repo, "v1", []byte("one"))
		want = append(want, "dev.skerry.push "+repo+":v1")
		waitFor(t, func() error {
			for _, a := range nodes {
				if a.Parts().Cluster.Node.Transfer(t.Context(), "") == nil {
					return nil
				}
			}
			return fmt.Errorf("no node handed over")
		})
	}
	r.status.Store(0)
	r.gets(t, want...)
}

func TestAWebhookGetsSignedNotificationsOfDistribution(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: ci}\nstringData: {secret: s3cret}")
	n.applyWebhook(r, ", format: Distribution, secretName: ci, events: [Push]")
	n.push("team/app", "v1", []byte("one"))
	waitFor(t, func() error {
		if len(r.deliveries()) == 0 {
			return fmt.Errorf("no event came")
		}
		return nil
	})
	got := r.deliveries()[0]
	var all struct{ Events []notifications.Event }
	if err := json.Unmarshal(got.body, &all); err != nil || len(all.Events) != 1 {
		t.Fatalf("%s: %v", got.body, err)
	}
	e := all.Events[0]
	if got.header.Get("Content-Type") != notifications.EventsMediaType || e.Action != notifications.EventActionPush ||
		e.Target.Repository != "team/app" || e.Target.Tag != "v1" || e.Target.MediaType != manifestType ||
		e.Target.Size != int64(len(manifestOf([]byte("one")))) || e.Actor.Name != "admin" {
		t.Errorf("%s: %s", got.header, got.body)
	}
	mac := hmac.New(sha256.New, []byte("s3cret"))
	mac.Write(got.body)
	if sum := got.header.Get("X-Hub-Signature-256"); sum != "sha256="+hex.EncodeToString(mac.Sum(nil)) {
		t.Errorf("signature %q", sum)
	}
}

func TestAWebhookGetsPullsFromEachNodeOnlyIfItAsks(t *testing.T) {
	faketime.Parallel(t)
	asks, other := newReceiver(t), newReceiver(t)
	nodes, client, password := startThree(t)
	all := make([]*node, len(nodes))
	for i, a := range nodes {
		all[i] = &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client}
	}
	all[0].applyWebhook(asks, ", events: [Pull], format: Distribution")
	all[0].apply("apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: other}\n" +
		"spec: {url: '" + other.URL + "', addresses: Loopback}")
	all[0].push("team/app", "v1", []byte("one"))
	from := map[string]bool{}
	waitFor(t, func() error {
		for _, n := range all { // the other nodes learn of the webhook a moment later
			n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
		}
		for _, d := range asks.deliveries() {
			var got struct{ Events []notifications.Event }
			if err := json.Unmarshal(d.body, &got); err != nil || len(got.Events) != 1 {
				t.Fatalf("%s: %v", d.body, err)
			}
			e := got.Events[0]
			if e.Action != notifications.EventActionPull || e.Target.Tag != "v1" || e.Target.MediaType != manifestType ||
				e.Request.Method != http.MethodGet || e.Request.Addr == "" || e.Actor.Name != "admin" {
				t.Fatalf("%s", d.body)
			}
			from[e.Source.InstanceID] = true
		}
		if len(from) != len(nodes) {
			return fmt.Errorf("pulls from %d nodes", len(from))
		}
		return nil
	})
	other.gets(t, "dev.skerry.push team/app:v1")
}

func TestAWebhookLearnsOfProblemsAndTheirEnd(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	n := start(t, appliance.Config{Data: t.TempDir(), HealthTime: 100 * time.Millisecond})
	n.applyWebhook(r, ", events: [Degraded]")
	n.config("{routes: [{name: r, hostname: r.test, secretName: none}]}")
	r.gets(t, "dev.skerry.degraded ")
	if body := r.deliveries()[0].body; !strings.Contains(string(body), `"reason":"RouteDegraded"`) {
		t.Errorf("%s", body)
	}
	n.config("{}")
	r.gets(t, "dev.skerry.degraded ", "dev.skerry.recovered ")
}

func TestAWebhookThatMayNotReachItsAddressSaysWhatToSet(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.apply("apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: ci}\nspec: {url: '" + r.URL + "'}")
	n.push("app", "v1", []byte("one"))
	waitFor(t, func() error {
		s := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/webhooks/ci", "", nil)
		if !strings.Contains(s, "to allow it, set spec.addresses to Loopback") {
			return fmt.Errorf("object %s", s)
		}
		return nil
	})
	r.gets(t)
}

func TestDeadLettersAreShownAndSentAgain(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	r.status.Store(http.StatusUnprocessableEntity)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.applyWebhook(r, ", retryFor: 1s")
	n.push("app", "v1", []byte("one"))
	waitFor(t, func() error {
		s := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/webhooks/ci", "", nil)
		if !strings.Contains(s, `"deadLetters":1`) || !strings.Contains(s, `"image":"app:v1"`) {
			return fmt.Errorf("object %s", s)
		}
		return nil
	})
	r.status.Store(0)
	n.push("app", "v2", []byte("two"))
	r.gets(t, "dev.skerry.push app:v2")
	n.applyWebhook(r, ", sendAgain: once")
	r.gets(t, "dev.skerry.push app:v2", "dev.skerry.push app:v1")
}
