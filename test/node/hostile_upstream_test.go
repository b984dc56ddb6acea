package node_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

func TestAnImportVisitsEachPartOnce(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	d := far.part("org/app", "an image")
	for _, tag := range []string{"inner", "middle", "outer"} {
		d = far.listing("org/app", tag, slices.Repeat([]digest.Digest{d}, 5)...)
	}
	q := api.ImportRequest{Source: l.host + "/org/app:outer"}
	if _, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil {
		t.Fatal(err)
	}
	if n := l.gets("/referrers/"); n == 0 || n > 8 {
		t.Errorf("%d requests for the referrers of 4 manifests", n)
	}
}

func TestAnImportRefusesABlobThatClaimsToBeEmpty(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	far.putBlob("org/app", []byte("x"))
	lie := bytes.Replace(manifestOf([]byte("x")), []byte(`"size":1`), []byte(`"size":0`), 1)
	far.want(http.StatusCreated, http.MethodPut, "/v2/org/app/manifests/1", manifestType, lie)
	q := api.ImportRequest{Source: l.host + "/org/app:1"}
	_, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err == nil || !strings.Contains(err.Error(), "has the size 0") {
		t.Errorf("import: %v", err)
	}
}
