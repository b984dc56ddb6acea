package console_test

import (
	"html"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// startEndpoint returns the URL of an endpoint that accepts requests, except for the path /broken.
func startEndpoint(t *testing.T) string {
	t.Helper()
	s := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/broken" {
			http.Error(w, "<b>down</b>", http.StatusBadGateway)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestThePageSaysWhyAWebhookGetsNoEvents(t *testing.T) {
	faketime.Parallel(t)
	r, endpoint := startRegistry(t), startEndpoint(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	const list, allowed = "/console/webhooks/", "', addresses: Loopback"
	sendTest := func() string {
		path, form := root.open(formSample{page: "webhooks/", action: "webhooks/test"})
		return root.leads(path, form, list)
	}
	r.apply("Webhook", "{name: ci}", "{url: '"+endpoint+allowed+"}")
	wantText(t, sendTest(), "The endpoint of ci accepted the test with status 200.")

	for _, c := range []struct{ spec, listed, tested string }{
		{"'", `set Endpoint location to "the registry's machine"`, "The test of ci has failed."},
		{allowed + ", secretName: key", "no Secret key; enter a Signing secret", "There is no Secret key; enter"},
		{allowed + ", trustedCA: {name: ca}", "delivered: ConfigMap ca", "The test of ci has failed."},
		{"/broken" + allowed, "delivered: the endpoint responded with status 502: <b>down", "The endpoint responded with"},
		{allowed + ", suspend: true", "Suspended: events are queued", "Events wait, because the webhook is suspended."},
	} {
		r.apply("Webhook", "{name: ci}", "{url: '"+endpoint+c.spec+"}")
		if strings.HasPrefix(c.spec, "/broken") {
			r.push("web/shop", "1", "one")
			root.until(list, "Waiting events: 1")
		}
		root.until(list, html.EscapeString(c.listed))
		page := content(sendTest())
		wantText(t, page, c.tested)
		if strings.Contains(page, "skerry secret") || strings.Contains(page, "spec.addresses") {
			t.Errorf("the page names no field:\n%s", page)
		}
	}
}

func TestThePageSaysThatAnIsolatedRegistrySendsNoEvents(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t, func(c *appliance.Config) { c.Isolated = true })
	r.apply("Webhook", "{name: ci}", "{url: '"+startEndpoint(t)+"', addresses: Loopback}")
	_, page := r.visitor(r.admin.User, r.admin.Password).get("/console/webhooks/")
	wantText(t, page, "Events cannot be delivered: the registry runs with the setting isolated")
}
