package node_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

// doc.go shows this test. Keep the two equal.
func TestAnImageSurvivesARestart(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	content := ocitest.Tar(t, ocitest.Text("hello.txt", "hello"))
	n.pushImage("team/app", "v1", ocitest.NewImage("app", content))
	n.stop()
	n = start(t, appliance.Config{Data: n.data})
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
	n.pull(content)
}
