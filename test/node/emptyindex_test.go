package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/test/faketime"
)

func TestNoWayGivesAWorkingTagToAnEmptyIndex(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	ctx, client := t.Context(), n.client()
	host := n.cacheOfOrigin(origin, "")

	empty, bare := ocitest.NewIndex("empty"), ocitest.Index()
	for _, name := range []string{"team/app/manifests/latest", "team/app/manifests/empty", "lab/app/manifests/empty"} {
		n.want(http.StatusCreated, http.MethodPut, "/v2/"+name, empty.MediaType, empty.Payload)
	}
	works := n.pushImage("team/app", "latest", ocitest.NewImage("app"))

	origin.Add("app", "bare", bare)
	layout, err := archive.OpenAs("team/app", bare.WriteLayout(t, t.TempDir(), "latest"))
	n.noError(err)
	defer layout.Close()

	importAs := func(source string) any {
		q := api.ImportRequest{Source: source, Repository: "team/app", Tag: "latest"}
		return both(client.Import(ctx, q, func(api.ImportReport) {}))
	}
	for way, told := range map[string]any{
		"tag":    both(client.CopyImage(ctx, api.CopyRequest{Source: "team/app:empty", Target: "team/app:latest"})),
		"copy":   both(client.CopyImage(ctx, api.CopyRequest{Source: "lab/app:empty", Target: "team/app:latest"})),
		"revert": both(client.RevertTag(ctx, api.RevertRequest{Image: "team/app:latest"})),
		"import": importAs(host + "/app:bare"),
		"load":   both(bundle.Loader{To: n.socketTarget()}.Load(ctx, layout)),
	} {
		if !strings.Contains(told.(string), admission.ErrEmptyIndex.Error()) {
			t.Errorf("%s: %s", way, told)
		}
	}
	n.wantTag("team/app:latest", works)

	i, err := client.CopyImage(ctx, api.CopyRequest{Source: "team/app:empty", Target: "team/app:new"})
	n.noError(err)
	wantText(t, strings.Join(i.Notes, " "), registry.EmptyIndexWarning)
}
