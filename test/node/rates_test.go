package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// untilRefused calls ask until it is refused, which must not happen before a pull of some layers is complete.
func untilRefused(t *testing.T, ask func() reply) reply {
	t.Helper()
	for i := range 1000 {
		switch r := ask(); r.status {
		case http.StatusOK:
		case http.StatusTooManyRequests:
			if i < 10 {
				t.Errorf("request %d was refused, want 10 at once", i+1)
			}
			return r
		default:
			t.Fatalf("status %d: %s", r.status, r.body)
		}
	}
	t.Fatal("1000 requests were accepted")
	return reply{}
}

func TestAnAccountCannotSendMoreRequestsThanItsLimit(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), MetricsListen: "127.0.0.1:0"})
	for i := range 24 { // more than a client may send at once
		n.push(fmt.Sprint("team/r", i), "1", []byte("content"))
	}
	busy, calm := n.robot("busy", "system:image-puller on team"), n.robot("calm", "system:image-puller on team")
	n.rates(config.Rates{Account: 2})
	if all := n.wantAs(http.StatusOK, busy, "GET", "/v2/_catalog", nil); !strings.Contains(all.body, "team/r9") {
		t.Errorf("catalog %s", all.body)
	}
	n.rates(config.Rates{Account: 1}) // another limit, so that all clients start anew

	pull := func() reply { return n.doAs(busy, "GET", "/v2/team/r1/manifests/1", nil) }
	refused := untilRefused(t, pull)
	const want = `{"errors":[{"code":"TOOMANYREQUESTS",` +
		`"message":"too many requests from token:busy, try again in 1 seconds"}]}`
	if refused.body != want || refused.head.Get("Retry-After") != "1" {
		t.Errorf("Retry-After %s, answer\n%s, want\n%s", refused.head.Get("Retry-After"), refused.body, want)
	}
	if n.metric("skerry_access_limited_requests_total", "client", "account") == 0 {
		t.Error("the refusal was not counted")
	}
	n.wantAs(http.StatusOK, calm, "GET", "/v2/team/r1/manifests/1", nil)
	for range 30 { // clients log in after a challenge, and must always get it
		n.wantAs(http.StatusUnauthorized, "", "GET", "/v2/", nil)
	}

	untilRefused(t, func() reply {
		status, body := n.do(http.MethodGet, "/v2/team/r1/manifests/1", "", nil)
		return reply{status: status, body: body}
	})
	q := api.CopyRequest{Source: "team/r1:1", Target: "team/copy:1"}
	if _, err := n.client().CopyImage(t.Context(), q); err != nil {
		t.Errorf("the registry limits its own requests: %v", err)
	}

	n.rates(config.Rates{})
	for range 30 {
		n.wantAs(http.StatusOK, busy, "GET", "/v2/team/r1/manifests/1", nil)
	}
}

func TestAnAddressWithoutALoginHasItsOwnLimit(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{
		Data: t.TempDir(), TrustedProxies: []string{"127.0.0.1"}, Rates: config.Rates{Address: 1},
	})
	n.push("public/app", "1", []byte("content"))
	n.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on public")
	from := func(address string) reply {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+"/v2/public/app/manifests/1", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Forwarded-For", address)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		return reply{status: resp.StatusCode}
	}
	untilRefused(t, func() reply { return from("2001:db8::1") })
	untilRefused(t, func() reply { return from("192.0.2.1") })
	more := 0 // a busy machine gives the network time to save up some requests
	for more < 10 && from("2001:db8::2").status == http.StatusOK {
		more++
	}
	if more == 10 {
		t.Error("another address of the same network has a limit of its own")
	}
	for range 30 {
		n.want(http.StatusOK, http.MethodGet, "/v2/public/app/manifests/1", "", nil) // with a login
	}
}
