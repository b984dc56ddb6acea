package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/admission/admissiontest"
)

func TestACachedTagDoesNotFollowToABlockedImage(t *testing.T) {
	t.Parallel()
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
