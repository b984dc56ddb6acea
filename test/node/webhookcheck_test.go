package node_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/test/faketime"
)

func webhookDoc(url, spec string) string {
	return "apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: ci}\nspec: {url: '" + url + "'" + spec + "}\n"
}

func TestAWebhookIsCheckedWithoutARequest(t *testing.T) {
	faketime.Parallel(t)
	s := faketime.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the endpoint got %s %s", r.Method, r.URL)
	}))
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	n := startForHooks(t, t.TempDir())

	const trusting = ", addresses: Loopback, trustedCA: {name: ca}"
	for _, c := range []struct{ spec, want string }{
		{"", "set spec.addresses to Loopback"},
		{", addresses: Loopback", "set spec.trustedCA"},
		{trusting, "ConfigMap ca"},
	} {
		notes := fmt.Sprint(n.apply(webhookDoc(s.URL+"/hunter2", ", events: [Delete]"+c.spec)).Warnings)
		warned := strings.Contains(notes, c.want) || strings.Contains(notes, "not responded yet")
		if !warned || strings.Contains(notes, "hunter2") {
			t.Errorf("got %s, want %q", notes, c.want)
		}
		n.shows(t, c.want)
	}

	// The first CA is wrong. A repeated check ends the warning, although the webhook does not change.
	trust := func(certificate []byte) {
		n.apply(fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: ca}, data: {ca-bundle.crt: %q}}",
			pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	}
	trust([]byte(strings.ReplaceAll(string(s.Certificate().Raw), "Acme Co", "Else Co")))
	n.shows(t, "unknown authority")
	trust(s.Certificate().Raw)
	n.shows(t, `"status":{"waiting":0,"deadLetters":0}`)
}

func TestAWebhookFromFilesIsChecked(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), ObjectsDir: filepath.Join(t.TempDir(), "objects")}
	writeObjects(t, cfg.ObjectsDir, webhookDoc(newReceiver(t).URL, ", events: [Delete]"))
	awaitProblem(t, start(t, cfg).client(), problem.WebhookFails, "set spec.addresses to Loopback")
}

func TestAWebhookTellsAChatTheProblemAndItsRemedy(t *testing.T) {
	faketime.Parallel(t)
	r, n := newReceiver(t), startForHooks(t, t.TempDir())
	n.applyWebhook(r, ", format: Slack, events: [Problem]")
	for _, c := range []struct{ spec, start, want string }{
		{"{readOnly: true}", "Warning in registry `", "Remedy: To allow pushes"},
		{"{}", "Resolved in registry `", "has ended: `The registry is set to read-only"},
	} {
		n.config(c.spec)
		waitFor(t, func() error {
			for _, d := range r.deliveries() {
				var m struct{ Text string }
				if json.Unmarshal(d.body, &m) != nil || d.header.Get("Content-Type") != "application/json" {
					t.Fatalf("%s: %s", d.header, d.body)
				}
				if strings.HasPrefix(m.Text, c.start) && strings.Contains(m.Text, c.want) {
					return nil
				}
			}
			return fmt.Errorf("no message has %q", c.want)
		})
	}
}
