package node_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// protectAll makes all tags of some repositories immutable, and returns the warning of the response.
func (n *node) protectAll(repositories string) string {
	n.t.Helper()
	body, _ := json.Marshal([]meta.TagRule{{Repositories: repositories, Tags: "*"}})
	url := n.url + api.Prefix + "/tagrules"
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodPut, url, strings.NewReader(string(body)))
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		n.t.Fatal(resp.Status)
	}
	return resp.Header.Get(outcome.WarningHeader)
}

func TestANewRuleForACacheGetsAWarning(t *testing.T) {
	faketime.Parallel(t)
	_, near, _ := startCache(t, "")
	for pattern, want := range map[string]bool{
		"*": true, "*/app": true, "pl?nt/*": true, "plant/org/app": true, "plant": false, "plants/*": false, "team/*": false,
	} {
		if got := near.protectAll(pattern); strings.Contains(got, "below plant/") != want {
			t.Errorf("%s: warning %q, want one: %t", pattern, got, want)
		}
		if got := near.protectAll(pattern); got != "" {
			t.Errorf("%s: warning %q for an unchanged rule", pattern, got)
		}
	}
}

func TestAProtectedCachedTagNamesItsRule(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startCache(t, "freshFor: 0s")
	const path = "/v2/plant/org/app/manifests/1"
	first := far.putImage("org/app", "1", []byte("{}"), layer(1, 100))
	near.protectAll("plant/*")
	near.want(http.StatusOK, http.MethodGet, path, "", nil)
	far.putImage("org/app", "1", []byte("{2}"), layer(1, 100))
	eventuallySlow(t, "the warning names the rule", func() bool {
		_, got, warning := near.head(path)
		return got == first && warning == `110 skerry "Response is Stale: the tag is immutable by rule 'plant/*' '*'"`
	})
	if status := near.status(); strings.Contains(status, "UpstreamFails") {
		t.Errorf("the status blames the upstream: %s", status)
	}
}
