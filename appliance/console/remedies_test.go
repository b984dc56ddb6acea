package console_test

import (
	"net/url"
	"strings"
	"testing"
)

func TestAnExistingUpstreamIsOfferedAsALink(t *testing.T) {
	w := startImportWorld(t)
	host, _, _ := strings.Cut(w.source, "/")
	_, page, _ := w.post("/console/upstreams/connect", url.Values{"object": {"far"}, "address": {host}})
	for _, want := range []string{`href="/console/upstreams/connect?name=far"`, "Change the upstream far"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s:\n%s", want, page)
		}
	}
}
