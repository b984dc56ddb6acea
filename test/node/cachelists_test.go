package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/test/faketime"
)

func TestACacheWithoutAListPassesTheFailureOn(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x")).String()
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+d, "", nil)
	l.cut.Store(true)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/referrers/"+d, "", nil)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/tags/list", "", nil)
}

func TestACacheOfAStaleCacheIsStale(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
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
	faketime.Parallel(t)
	_, near, l := startCache(t, "freshFor: 0s")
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

// wantAbsent checks that a manifest gets 404, and whether another Skerry takes the response for stale.
func (n *node) wantAbsent(path string, stale bool) {
	n.t.Helper()
	status, _, warning := n.head(path)
	if status != http.StatusNotFound || remote.StaleAbsence(status, http.Header{"Warning": {warning}}) != stale {
		n.t.Errorf("%s: status %d, warning %q, want 404 with stale = %t", path, status, warning, stale)
	}
}

func TestAnUnsignedImageIsPulledInAnOutage(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	tag := trust.Tag(far.putImage("org/app", "1", []byte("{}"), []byte("x")))
	const manifests = "/v2/plant/org/app/manifests/"
	copyImage := func() string {
		report, err := near.client().CopyImage(t.Context(), api.CopyRequest{Source: "plant/org/app:1", Target: "own/app"})
		return fmt.Sprint(report, err)
	}
	if report := copyImage(); strings.Contains(report, "stale") {
		t.Errorf("a copy with the upstream reports %s", report)
	}
	near.wantAbsent(manifests+tag, false)
	failing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, tag) { // the referrers would make the copy stale in any case
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&failing)
	near.upstream(l, "freshFor: 1ms") // ends the pause after the 404
	if report := copyImage(); !strings.Contains(report, "stale") {
		t.Errorf("a copy takes the earlier 404 for certain: %s", report)
	}
	l.cut.Store(true)
	near.wantAbsent(manifests+tag, true)
	body := near.want(http.StatusNotFound, http.MethodGet, manifests+tag, "", nil)
	if !strings.Contains(body, "MANIFEST_UNKNOWN") {
		t.Errorf("CRI-O needs the code MANIFEST_UNKNOWN: %s", body)
	}
}

func TestAMirroredImageIsFirstPulledInAnOutage(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	far.putImage("org/app", "2", []byte("{}"), []byte("second"))
	near.upstream(l, "mirror: [{repository: org/app}]")
	eventuallySlow(t, "the mirror has tagged the second image", func() bool {
		_, err := near.a.Parts().Meta.ResolveTag("plant/org/app", "2")
		return err == nil
	})
	l.cut.Store(true)
	near.wantAbsent("/v2/plant/org/app/manifests/"+trust.Tag(d), true)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/referrers/"+d.String(), "", nil)
}

func TestEveryNodeKnowsThatAnImageIsUnsigned(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	signature := "/v2/plant/org/app/manifests/" + trust.Tag(far.putImage("org/app", "1", []byte("{}"), []byte("x")))
	l := newProxy(t, far)
	all, client, password := startThree(t)
	var nodes []*node
	for _, a := range all {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	first := nodes[0]
	first.giveLogin(l.host, far.password)
	first.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	first.upstream(l, "")
	first.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	first.want(http.StatusNotFound, http.MethodGet, signature, "", nil)
	l.cut.Store(true)
	for _, n := range nodes[1:] {
		eventuallySlow(t, "another node repeats the 404", func() bool {
			status, body := n.do(http.MethodGet, signature, "", nil)
			return status == http.StatusNotFound && strings.Contains(body, "this response is cached")
		})
	}
}
