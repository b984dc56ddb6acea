package node_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// upstreamStatus is how the one upstream is.
func (n *node) upstreamStatus() api.UpstreamStatus {
	n.t.Helper()
	s, err := n.client().Status(n.t.Context())
	if err != nil || len(s.Upstreams) != 1 {
		n.t.Fatalf("%+v (%v)", s.Upstreams, err)
	}
	return s.Upstreams[0]
}

func TestALinkIsNotFasterThanItMay(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startCache(t, "link: {bytesPerSecond: 200k}")
	content := layer(1, 400_000)
	far.putImage("org/app", "1", []byte("{}"), content)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	began := time.Now()
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", content), "", nil)
	if took := time.Since(began); took < 1500*time.Millisecond {
		t.Errorf("400 kB at 200 kB a second took %v", took)
	}
}

func TestWhenTheBytesOfAMonthAreSpentClientsGoOnUnlessTheyMayNot(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s, link: {monthlyBytes: 300k}")
	for _, tag := range []string{"1", "2", "3"} {
		far.putImage("org/app", tag, []byte(`{"`+tag+`":1}`), layer(tag[0], 350_000))
	}
	if is := near.upstreamStatus(); is.State != api.LineOpen || is.Monthly != 300_000 {
		t.Errorf("at first: %+v", is)
	}
	pull := func(tag string) {
		t.Helper()
		near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+tag, "", nil)
		near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", layer(tag[0], 350_000)), "", nil)
	}
	pull("1")
	if is := near.upstreamStatus(); is.State != api.LineClients || is.Used < 350_000 || is.Forecast < is.Used {
		t.Errorf("spent: %+v", is)
	}
	pull("2")
	near.stop()
	near = start(t, appliance.Config{Data: near.data})
	eventuallySlow(t, "what came is known after a restart", func() bool { return near.upstreamStatus().Used >= 700_000 })

	near.upstream(l, "freshFor: 0s, mirror: [{repository: org/app}], link: {monthlyBytes: 300k, whenSpent: Nothing}")
	before := l.gets("/")
	if status, _, warning := near.head("/v2/plant/org/app/manifests/1"); status != http.StatusOK || warning == "" {
		t.Errorf("what is here: %d %q", status, warning)
	}
	answer := near.want(http.StatusNotFound, http.MethodGet, "/v2/plant/org/app/manifests/3", "", nil)
	if is := near.upstreamStatus(); !strings.Contains(answer, "monthlyBytes") || is.State != api.LineUnasked {
		t.Errorf("%s, %+v", answer, is)
	}
	if l.gets("/") > before {
		t.Error("it was asked")
	}
	near.upstream(l, "mirror: [{repository: org/app}], link: {monthlyBytes: 3G}")
	eventuallySlow(t, "the mirror goes on with new bytes", func() bool { return near.upstreamStatus().Used >= 1_050_000 })
}

func TestOutsideOfItsWindowsAnUpstreamIsForClients(t *testing.T) {
	faketime.Parallel(t)
	away := time.Now().UTC().AddDate(0, 0, 3).Format("Mon")
	const mirrored = "mirror: [{repository: org/app}]"
	far, near, l := startCache(t, mirrored+", link: {windows: [{days: ["+away+"], from: 00:00, to: 01:00}]}")
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	var asked atomic.Bool
	watched := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&watched)
	later := newProxy(t, far) // another one that has no windows, and whose turn is after that
	near.giveLogin(later.host, far.password)
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "', '" + later.host + "']}}\n")
	near.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: z}\n" +
		"spec: {registry: '" + later.host + "', " + mirrored + "}\n")
	eventuallySlow(t, "the one is mirrored", func() bool { return later.gets("/blobs/") > 0 })
	if asked.Load() {
		t.Error("the other one was asked")
	}
	near.giveLogin(l.host, far.password)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("x")), "", nil)
}
