package node_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

func TestAnImportIsCancelledThroughAnotherNode(t *testing.T) {
	faketime.Parallel(t)
	silent := faketime.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	atEnd(t, silent.Close)
	all := freeAddresses(t, 4)
	public := all[2:]
	c := startTwo(t, all[:2], func(node int, cfg *appliance.Config) {
		cfg.PeerListen, cfg.Listen, cfg.TLS = cfg.Listen, public[node], config.TLSOff
	})
	first, second := &node{t: t, url: "http://" + public[0]}, &node{t: t, url: "http://" + public[1]}
	session := first.signIn("admin", c.password)
	post := func(n *node, path string, form url.Values) (next string) {
		resp, text := n.browse(session, http.MethodPost, path, form)
		if resp.StatusCode != http.StatusSeeOther {
			t.Fatalf("%s: status %d, %s", path, resp.StatusCode, text)
		}
		return resp.Header.Get("Location")
	}

	post(first, "/console/upstreams/connect", url.Values{"address": {silent.URL}, "do": {"save"}})
	job := post(first, "/console/upstreams/import", url.Values{"source": {silent.Listener.Addr().String() + "/a/b:1"}})
	if _, page := second.browse(session, http.MethodGet, job, nil); !strings.Contains(page, job+"/-/cancel") {
		t.Fatalf("the page has no Cancel: %s", page)
	}
	if next := post(second, job+"/-/cancel", url.Values{"form-id": {"1"}}); next != job {
		t.Fatalf("Cancel leads to %s", next)
	}
	if _, page := second.browse(session, http.MethodGet, job, nil); !strings.Contains(page, "Cancelled by") {
		t.Errorf("the job was not cancelled: %s", page)
	}
}
