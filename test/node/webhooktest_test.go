package node_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// testWebhook tests the Webhook ci.
func (n *node) testWebhook() api.WebhookTest {
	n.t.Helper()
	test, err := n.client().TestWebhook(n.t.Context(), "ci")
	n.noError(err)
	return test
}

func TestTheTestOfAWebhookIsSignedAndHasNoImage(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), startForHooks(t, t.TempDir())
	n.push("team/app", "v1", []byte("one"))
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: key}\nstringData: {secret: s3cret, header.X-Key: k}")
	image := regexp.MustCompile(`(?i)image|push|subject|repository|tag|sha256|manifests`)
	for _, c := range []struct{ format, want, gitHubEvent string }{
		{"CloudEvents", `"type":"dev.skerry.test"`, ""},
		{"GitHub", `"type":"dev.skerry.test"`, "ping"},
		{"ArgoCD", `"type":"dev.skerry.test"`, ""},
		{"Distribution", `"action":"test"`, ""},
		{"Slack", `"text":"Test in registry`, ""},
	} {
		n.applyWebhook(r, ", secretName: key, events: [Import], format: "+c.format)
		before := len(r.deliveries())
		if test := n.testWebhook(); !test.Accepted || test.Status != http.StatusNoContent || test.Problem != "" {
			t.Fatalf("%s: %+v", c.format, test)
		}

		got := r.deliveries()[before]
		withoutID := regexp.MustCompile(`"id":"\w+"`).ReplaceAll(got.body, nil)
		if !strings.Contains(string(got.body), c.want) || image.Match(withoutID) {
			t.Errorf("%s: %s", c.format, got.body)
		}
		mac := hmac.New(sha256.New, []byte("s3cret"))
		mac.Write(got.body)
		if got.header.Get("X-Signature") != "sha256="+hex.EncodeToString(mac.Sum(nil)) ||
			got.header.Get("X-Key") != "k" || got.header.Get("X-Github-Event") != c.gitHubEvent {
			t.Errorf("%s: %v", c.format, got.header)
		}
	}
}

func TestTheTestOfAWebhookObeysTheRulesOfEvents(t *testing.T) {
	faketime.Parallel(t)
	const path = "/hooks/hunter2hunter2"
	unreached, n := newReceiver(t), startForHooks(t, t.TempDir())
	quoting := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no hook at "+r.URL.Path+strings.Repeat(".", 200)+"hunter2", http.StatusNotFound)
	}))
	t.Cleanup(quoting.Close)
	redirecting := faketime.NewServer(http.RedirectHandler(unreached.URL, http.StatusTemporaryRedirect))
	t.Cleanup(redirecting.Close)
	untrusted := faketime.NewTLSServer(unreached.Config.Handler)
	t.Cleanup(untrusted.Close)

	const allowed = ", addresses: Loopback"
	for _, c := range []struct {
		url, spec, want string
		status          int
	}{
		{unreached.URL, "", "set spec.addresses to Loopback", 0},
		{unreached.URL, ", addresses: Private", "set spec.addresses to Loopback", 0},
		{unreached.URL, allowed + ", secretName: absent", "there is no Secret absent", 0},
		{untrusted.URL, allowed, "set spec.trustedCA", 0},
		{redirecting.URL, allowed, "status 307", http.StatusTemporaryRedirect},
		{quoting.URL, allowed, "status 404: no hook at (hidden)", http.StatusNotFound},
	} {
		n.apply(webhookDoc(c.url+path, ", events: [Import]"+c.spec))
		test := n.testWebhook()
		if test.Accepted || test.Status != c.status || !strings.Contains(test.Problem, c.want) ||
			strings.Contains(test.Problem, "hunter2") {
			t.Errorf("%+v, want %q", test, c.want)
		}
	}
	if got := unreached.asked.Load(); got != 0 {
		t.Errorf("%d requests have passed the rules", got)
	}
}

func TestTheTestOfAWebhookChangesNoState(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), startForHooks(t, t.TempDir())
	n.applyWebhook(r, ", events: [Push]")
	r.status.Store(http.StatusGone)
	if test := n.testWebhook(); test.Status != http.StatusGone {
		t.Errorf("%+v", test)
	}
	r.status.Store(0)
	n.push("app", "v1", []byte("one"))
	r.gets(t, "dev.skerry.push app:v1")

	r.status.Store(http.StatusGone)
	n.push("app", "v2", []byte("two"))
	const held = `"waiting":1,"problem":"the endpoint responded with status 410`
	n.shows(t, held)
	r.status.Store(0)
	if test := n.testWebhook(); !test.Accepted || !strings.Contains(test.Problem, "spec.sendAgain") {
		t.Errorf("during a pause: %+v", test)
	}
	n.shows(t, held)

	n.applyWebhook(r, ", events: [Push], suspend: true")
	if test := n.testWebhook(); !test.Accepted || !strings.Contains(test.Problem, "suspended") {
		t.Errorf("while suspended: %+v", test)
	}
	n.applyWebhook(r, ", events: [Push], sendAgain: now")
	r.gets(t, "dev.skerry.push app:v1", "dev.skerry.test ", "dev.skerry.test ", "dev.skerry.push app:v2")
}

func TestOnlyAdministratorsTestAWebhookAndAreRecorded(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), newNode(t)
	n.applyWebhook(r, ", events: [Import]")
	_, err := n.teamUser("ann", "registry-admin", "shop").TestWebhook(t.Context(), "ci")
	wantStatus(t, http.StatusForbidden, err)
	_, err = n.client().TestWebhook(t.Context(), "absent")
	wantStatus(t, http.StatusNotFound, err)
	n.testWebhook()
	r.status.Store(http.StatusBadGateway)
	n.testWebhook()

	waitFor(t, func() error {
		page, err := n.client().Activities(t.Context(), api.ActivityQuery{Search: "webhook/ci"})
		var got []string
		for _, a := range page.Items {
			if a.Action == "Test a webhook" {
				got = append(got, a.Outcome())
			}
		}
		if slices.Sort(got); err == nil && !slices.Equal(got, []string{"Denied", "Done", "Failed"}) {
			return fmt.Errorf("the recorded tests are %q", got)
		}
		return err
	})
}

func TestAnIsolatedRegistrySendsNoTest(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), start(t, appliance.Config{Data: t.TempDir(), Isolated: true})
	n.applyWebhook(r, "")
	_, err := n.client().TestWebhook(t.Context(), "ci")
	if !strings.Contains(fmt.Sprint(err), "--isolated") || r.asked.Load() != 0 {
		t.Errorf("%d requests, %v", r.asked.Load(), err)
	}
}

func TestTheLeaderSendsTheTestOfAWebhook(t *testing.T) {
	faketime.Parallel(t)
	r := newReceiver(t)
	nodes, client, password := startThree(t)
	var senders []string
	for i, a := range nodes {
		n := &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client}
		n.applyWebhook(r, fmt.Sprint(", events: [Import], sendAgain: round", i))
		senders = append(senders, n.testWebhook().Node)
	}

	leader, _ := nodes[0].Parts().Cluster.Leader()
	if !slices.Equal(senders, slices.Repeat([]string{leader.Name}, 3)) || r.asked.Load() != 3 {
		t.Errorf("%q have sent %d tests, and %s leads", senders, r.asked.Load(), leader.Name)
	}
}
