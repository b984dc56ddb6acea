package node_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

const pullsPath = "/apis/skerry.dev/v1/tags?repository=team/app"

// wantPulls compares the pulls of the only tag in the answer to a request for [pullsPath].
func wantPulls(t *testing.T, answer []byte, want int64) {
	t.Helper()
	var p api.TagPage
	if err := json.Unmarshal(answer, &p); err != nil || len(p.Items) != 1 {
		t.Fatalf("%s (%v)", answer, err)
	}
	if i := p.Items[0]; i.Pulls != want || time.Since(i.LastPulled) > time.Hour {
		t.Errorf("%d pulls, the last one at %v; want %d", i.Pulls, i.LastPulled, want)
	}
}

func TestPullsAreKeptOverARestart(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir()}
	n := start(t, cfg)
	if err := countPulls(t, n.a); err != nil {
		t.Fatal(err)
	}
	n.push("team/app", "v1", []byte("an image"))
	n.stop() // without a pull
	for _, want := range []int64{2, 4} {
		n = start(t, cfg)
		for range 2 {
			n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
		}
		n.want(http.StatusOK, http.MethodHead, "/v2/team/app/manifests/v1", "", nil)
		n.stop()
		n = start(t, cfg)
		wantPulls(t, []byte(n.want(http.StatusOK, http.MethodGet, pullsPath, "", nil)), want)
		n.stop()
	}
}

func TestCopiesAreNoPulls(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir()}
	n := start(t, cfg)
	if err := countPulls(t, n.a); err != nil {
		t.Fatal(err)
	}
	n.push("team/app", "v1", []byte("an image"))
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
	_, err := n.client().CopyImage(t.Context(), api.CopyRequest{Source: "team/app:v1", Target: "prod/app"})
	if err != nil {
		t.Fatal(err)
	}
	n.stop()
	n = start(t, cfg)
	wantPulls(t, []byte(n.want(http.StatusOK, http.MethodGet, pullsPath, "", nil)), 1)
}

func TestTheCheckOfACacheIsUseAndThatOfAnImportIsNot(t *testing.T) {
	faketime.Parallel(t)
	far, near, proxy := startCache(t, "freshFor: 1ns")
	if err := countPulls(t, far.a); err != nil {
		t.Fatal(err)
	}
	far.push("team/app", "v1", []byte("an image"))
	importTag := func() {
		q := api.ImportRequest{Source: proxy.host + "/team/app:v1", Repository: "copy/app"}
		if _, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil {
			t.Fatal(err)
		}
	}
	check := func() { near.want(http.StatusOK, http.MethodHead, "/v2/plant/team/app/manifests/v1", "", nil) }
	for _, step := range []struct {
		run   func()
		pulls int64
	}{{check, 1}, {check, 2}, {importTag, 3}, {importTag, 3}} {
		step.run()
		far.a.Parts().Meta.SavePulls(t.Context())
		wantPulls(t, []byte(far.want(http.StatusOK, http.MethodGet, pullsPath, "", nil)), step.pulls)
	}
}

func TestPullsFromEachNodeCount(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	c := startTwo(t, addresses, func(int, *appliance.Config) {})
	if err := countPulls(t, c.nodes[0]); err != nil {
		t.Fatal(err)
	}
	client := unverified()
	do := func(node, want int, method, path string, body []byte) []byte {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+addresses[node]+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", c.password)
		if method == http.MethodPut {
			req.Header.Set("Content-Type", manifestType)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != want {
			t.Fatalf("%s %s: status %d, want %d: %s (%v)", method, path, resp.StatusCode, want, answer, err)
		}
		return answer
	}
	blob := []byte("an image")
	do(0, http.StatusCreated, http.MethodPost, "/v2/team/app/blobs/uploads/?digest="+digest.FromBytes(blob).String(), blob)
	do(0, http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/v1", manifestOf(blob))
	do(1, http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", nil)
	c.stops[1]() // reports its pulls
	wantPulls(t, do(0, http.StatusOK, http.MethodGet, pullsPath, nil), 1)
}
