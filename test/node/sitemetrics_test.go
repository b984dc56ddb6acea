package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// joinedSite starts a registry that is the site ship of n.
func (n *node) joinedSite() *node {
	n.t.Helper()
	n.apply("apiVersion: skerry.dev/v1\nkind: Site\nmetadata: {name: ship}\nspec: {every: 1s}\n")
	var token api.SiteToken
	answer := n.want(http.StatusOK, http.MethodPost, api.Prefix+"/sitetokens", "application/json",
		[]byte(`{"site":"ship"}`))
	if err := json.Unmarshal([]byte(answer), &token); err != nil {
		n.t.Fatal(err)
	}
	site := startWithMetrics(n.t, appliance.Config{})
	site.want(http.StatusOK, http.MethodPost, api.Prefix+"/centre", "application/json",
		[]byte(`{"action":"join","url":"`+n.url+`","token":"`+token.Token+`"}`))
	return site
}

// reaches waits until a metric has a value.
func (n *node) reaches(want float64, name string, labels ...string) {
	n.t.Helper()
	value := func() string { return fmt.Sprint("it is ", n.metric(name, labels...)) }
	await.Within(2*time.Minute).Showing(value).Until(n.t, fmt.Sprintf("%s %v is %v", name, labels, want), func() bool {
		for _, m := range n.scrape()[name].GetMetric() {
			if hasLabels(m, labels) && m.GetGauge().GetValue()+m.GetCounter().GetValue() == want {
				return true
			}
		}
		return false
	})
}

func TestMetricsOfACentreAndItsSite(t *testing.T) {
	faketime.Parallel(t)
	centre := startWithMetrics(t, appliance.Config{})
	for name := range centre.scrape() {
		if strings.HasPrefix(name, "skerry_site") || strings.HasPrefix(name, "skerry_centre") {
			t.Errorf("a registry without sites exports %s", name)
		}
	}
	site := centre.joinedSite()
	centre.apply("apiVersion: skerry.dev/v1\nkind: Site\nmetadata: {name: mine}\nspec: {}\n")
	centre.apply("apiVersion: skerry.dev/v1\nkind: Rollout\nmetadata: {name: base}\n" +
		"spec: {images: [{repository: team/app}]}\n")
	centre.reaches(1, "skerry_rollouts", "state", api.StateDegraded)

	site.want(http.StatusOK, http.MethodPost, api.Prefix+"/centre", "application/json", []byte(`{"action":"pause"}`))
	centre.push("team/app", "1", []byte("an image for the ship"))
	site.reaches(1, "skerry_centre_images", "state", "missing")
	for _, name := range []string{"skerry_centre_remaining_bytes", "skerry_centre_last_contact_timestamp_seconds"} {
		if site.metric(name) == 0 {
			t.Errorf("%s is 0", name)
		}
	}

	site.want(http.StatusOK, http.MethodPost, api.Prefix+"/centre", "application/json", []byte(`{"action":"resume"}`))
	site.reaches(1, "skerry_centre_images", "state", "ready")
	site.reaches(0, "skerry_centre_images", "state", "missing")
	site.reaches(0, "skerry_centre_remaining_bytes")
	centre.reaches(1, "skerry_sites", "state", api.StateReady)
	centre.reaches(1, "skerry_sites", "state", api.StateNeverSeen)
	centre.reaches(1, "skerry_sites_by_health", "level", "unknown")
	site.want(http.StatusNotFound, http.MethodGet, "/v2/team/absent/manifests/1", "", nil)
	centre.reaches(1, "skerry_sites_requested_images")
	centre.reaches(0, "skerry_rollouts", "state", api.StateDegraded)

	centre.want(http.StatusUnauthorized, http.MethodPost, api.SitePath("ship", api.SiteSync), "application/json", nil)
	centre.reaches(1, "skerry_site_syncs_total", "result", "refused")
	if centre.metric("skerry_site_syncs_total", "result", "ok") == 0 {
		t.Error("no sync was counted")
	}
}
