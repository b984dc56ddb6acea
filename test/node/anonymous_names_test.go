package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestNoRouteNamesAnAccountWithoutALogin(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.grant(meta.SubjectGroup, "system:unauthenticated", "registry-viewer on public")
	robot := n.robot("telltale", "registry-editor on public")
	n.putBlob("public/app", []byte("layer"))
	for _, tag := range []string{"v1", "gone"} {
		n.wantAs(http.StatusCreated, robot, http.MethodPut, "/v2/public/app/manifests/"+tag, manifestOf([]byte("layer")))
	}
	n.wantAs(http.StatusAccepted, robot, http.MethodDelete, "/v2/public/app/manifests/gone", nil)
	const of, kube = "?repository=public/app", "/apis/image.openshift.io/v1/"
	for _, path := range []string{
		"/repositories", "/tags" + of, "/image" + of + "&reference=v1", "/history" + of + "&tag=v1",
	} {
		for bearer, named := range map[string]bool{robot: true, "": false} {
			got := n.wantAs(http.StatusOK, bearer, http.MethodGet, api.Prefix+path, nil)
			if strings.Contains(got.body, "telltale") != named {
				t.Errorf("%s, with a login %t: %s", path, named, got.body)
			}
		}
	}
	for _, path := range []string{
		api.Prefix + "/deleted" + of, api.Prefix + "/grants", api.Prefix + "/tokens", api.Prefix + "/teams",
		kube + "imagestreams", kube + "imagestreamtags", kube + "imagetags", kube + "images",
		"/apis/project.openshift.io/v1/projects", "/console/", "/console/images/", "/console/images/public/app",
		"/console/images/public/app:v1", "/console/images/public/app?view=deleted",
	} {
		if got := n.doAs("", http.MethodGet, path, nil); strings.Contains(got.body, "telltale") {
			t.Errorf("%s: %s", path, got.body)
		}
	}
}
