package registry_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/registry"
)

func TestOpenShiftsPrunerSucceedsButDeletesNothing(t *testing.T) {
	const pruner = "system:serviceaccount:openshift-image-registry:pruner"
	w := newWorld(t)
	image := "/v2/a/b/manifests/" + w.pushImage("a/b", "v1").String()
	blob := "/v2/a/b/blobs/" + w.pushBlob("a/b", []byte("unreferenced")).Digest.String()
	rights := []string{"a/b:pull", "a/b:delete"}
	for _, readOnly := range []bool{false, true} {
		w.serve(registry.Handler, func(c *registry.Config) {
			c.Auth = &policy{user: pruner, may: rights}
			c.ReadOnly = func() bool { return readOnly }
			c.Audit = func(_ *http.Request, e registry.Event) {
				if e.Status == http.StatusAccepted {
					t.Errorf("the audit log has a deletion: %+v", e)
				}
			}
		})
		for _, path := range []string{image, blob, "/v2/a/b/manifests/v1"} {
			w.do("DELETE", path, nil).want(202)
			w.do("GET", path, nil).want(200)
		}
		w.do("DELETE", "/v2/other/manifests/v1", nil).want(403, "DENIED")
	}
	w.serve(registry.Handler, (&policy{user: "system:serviceaccount:team:pruner", may: rights}).into)
	w.do("DELETE", image, nil).want(202)
	w.do("GET", image, nil).want(404, "MANIFEST_UNKNOWN")
}
