package appliance_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestACacheWithoutAListPassesTheFailureOn(t *testing.T) {
	t.Parallel()
	far, near, l := cache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x")).String()
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+d, "", nil)
	l.cut.Store(true)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/referrers/"+d, "", nil)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/tags/list", "", nil)
}

func TestACacheOfAStaleCacheIsStale(t *testing.T) {
	t.Parallel()
	far, near, l := cache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x")).String()
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	stale := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Warning", `110 - "Response is Stale"`)
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&stale)
	for _, what := range []string{"manifests/1", "tags/list", "referrers/" + d} {
		if status, _, warning := near.head("/v2/plant/org/app/" + what); status != http.StatusOK || warning == "" {
			t.Errorf("%s: status %d, warning %q", what, status, warning)
		}
	}
}

func TestABusyUpstreamMayHaveWhatItsMirrorLacks(t *testing.T) {
	t.Parallel()
	_, near, l := cache(t, "freshFor: 0s")
	near.apply("apiVersion: config.openshift.io/v1\nkind: ImageTagMirrorSet\nmetadata: {name: second}\n" +
		"spec: {imageTagMirrors: [{source: '" + l.host + "/org', mirrors: ['" + l.host + "/empty']}]}\n")
	busy := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/v2/org/") {
			l.to.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "60") // so that nobody waits
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	l.answer.Store(&busy)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	if l.gets("/empty/") == 0 {
		t.Error("the mirror was not asked")
	}
}
