package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func TestACachedTagDoesNotFollowToABlockedImage(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startCache(t, "freshFor: 0s")
	const path = "/v2/plant/org/app/manifests/"
	first := far.putImage("org/app", "1", []byte("{}"), layer(1, 100))
	near.want(http.StatusOK, http.MethodGet, path+"1", "", nil)
	far.putImage("org/app", "1", []byte("{2}"), layer(1, 100))
	admissiontest.Block(t, near.a.Parts().Meta, far.putImage("org/app", "2", []byte("{2}"), layer(1, 100)))
	near.want(http.StatusForbidden, http.MethodGet, path+"2", "", nil)
	eventuallySlow(t, "the warning names the block", func() bool {
		_, got, warning := near.head(path + "1")
		return got == first && strings.Contains(warning, "is blocked: incident")
	})
}

// The cache has an administrator's credentials, and no block of its own.
func TestACachedTagDoesNotFollowToAPlatformThatItsUpstreamDenies(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startCache(t, "freshFor: 0s")
	const path = "/v2/plant/org/app/manifests/"
	first := far.pushImage("org/app", "1", ocitest.NewIndex("first"))
	near.want(http.StatusOK, http.MethodGet, path+"1", "", nil)
	near.want(http.StatusOK, http.MethodGet, path+first.Entries[0].Digest.String(), "", nil)

	next := far.pushImage("org/app", "1", ocitest.NewIndex("next"))
	pulled, unused := next.Entries[0].Digest, next.Entries[1].Digest
	admissiontest.Block(t, far.a.Parts().Meta, pulled)
	admissiontest.Block(t, far.a.Parts().Meta, unused)
	near.want(http.StatusForbidden, http.MethodGet, path+pulled.String(), "", nil)
	eventuallySlow(t, "the warning names the block", func() bool {
		_, got, warning := near.head(path + "1")
		if got != first.Digest {
			t.Fatalf("the tag has moved to %s", got)
		}
		return strings.Contains(warning, "is blocked: incident")
	})

	admissiontest.Unblock(t, far.a.Parts().Meta, pulled)
	eventuallySlow(t, "the tag follows", func() bool {
		_, got, _ := near.head(path + "1")
		return got == next.Digest
	})
}

func TestAnImportDoesNotTagAnIndexWhoseUpstreamDeniesAPlatform(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	far.pushImage("org/app", "good", ocitest.NewIndex("good"))
	admissiontest.Block(t, far.a.Parts().Meta, far.pushImage("org/app", "bad", ocitest.NewIndex("bad")).Entries[1].Digest)
	q := api.ImportRequest{Source: l.host + "/org/*", Repository: "own/*"}
	report, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err != nil || !strings.Contains(strings.Join(report.Lacking, "\n"), "is blocked: incident") {
		t.Errorf("got %+v and the error %v, want a report of the block", report, err)
	}
	near.want(http.StatusOK, http.MethodGet, "/v2/own/app/manifests/good", "", nil)
	near.want(http.StatusNotFound, http.MethodGet, "/v2/own/app/manifests/bad", "", nil)
}
