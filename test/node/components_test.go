package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/faketime"
)

// pushPart pushes an image into the repository site/parts, and returns its name there.
func (n *node) pushPart(content, tag string) string {
	n.t.Helper()
	i := n.pushMade("site/parts", tag, releasetest.NewImage(n.t, "amd64", nil, map[string]string{"a": content}))
	return "site/parts@" + i.Digest.String()
}

// catalogWith returns a catalog with one operator bundle for each image.
func catalogWith(t *testing.T, images ...string) releasetest.Image {
	files := map[string]string{}
	for i, image := range images {
		files[fmt.Sprintf("configs/%d.json", i)] = fmt.Sprintf(
			`{"schema": "olm.bundle", "package": "p", "name": "p.%d", "image": "vendor.test/%s"}`, i, image)
	}
	return releasetest.NewImage(t, "amd64", map[string]string{olm.ConfigsLabel: "/configs"}, files)
}

func TestComponentsStayAsLongAsTheirRelease(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	parts := []string{n.pushPart("disk", "")}
	r := releasetest.New(t, releasetest.Spec{Version: "4.20.1", Files: map[string]string{
		release.BootImagesFile: `data: {stream: '{"architectures": {"x86_64": {"images": {"kubevirt": ` +
			`{"digest-ref": "vendor.test/` + parts[0] + `"}}}}}'}`,
	}})
	for _, c := range r.Components {
		parts = append(parts, "site/parts@"+n.pushMade("site/parts", "", c).Digest.String())
	}
	n.pushMade("site/payload", "4.20.1-x86_64", r.Image)
	for _, held := range []bool{false, true} {
		if got := n.pruned(api.PruneRequest{Held: held}); got != nil {
			t.Errorf("held %t: pruned %v", held, got)
		}
	}
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/site/payload/manifests/"+r.Digest.String(), "", nil)
	slices.Sort(parts)
	if got := n.pruned(api.PruneRequest{Held: true}); !slices.Equal(got, parts) {
		t.Errorf("pruned %v, want %v", got, parts)
	}
}

func TestOperatorsStayAsLongAsTheirCatalog(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	dropped, shared := n.pushPart("dropped", ""), n.pushPart("shared", "")
	old := n.pushMade("site/any", "v1", catalogWith(t, dropped, shared))
	n.pushMade("site/any", "v1", catalogWith(t, shared))
	if got := n.pruned(api.PruneRequest{Held: true}); got != nil {
		t.Errorf("with the old catalog in the history: pruned %v", got)
	}
	want := []string{"site/any@" + old.Digest.String(), dropped}
	for _, dry := range []bool{true, false} {
		if got := n.pruned(api.PruneRequest{Held: true, DryRun: dry, KeepTagRevisions: new(1)}); !slices.Equal(got, want) {
			t.Errorf("dry run %t: pruned %v, want %v", dry, got, want)
		}
	}

	n.pushPart("by tag", "a")
	n.pushMade("site/index", "v1", catalogWith(t, "parts:a", n.pushPart("by digest", "b")))
	n.pushPart("unlisted", "c")
	n.pushPart("newest", "d")
	n.apply(retentionHead + `  - {repositories: [site/parts], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	if gone := retentionTags(n.retain(false), true); len(gone) != 1 {
		t.Errorf("retention has deleted %v, want one unlisted tag", gone)
	}
}

func TestAnUnreadableReleaseOrCatalogKeepsEverything(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	part := n.pushPart("part", "")
	for _, c := range []struct{ label, file string }{
		{payload.Label, payload.References},
		{payload.Label, "other"},
		{olm.ConfigsLabel, "configs/a.json"},
		{olm.DatabaseLabel, "index.db"},
	} {
		image := releasetest.NewImage(t, "amd64", map[string]string{c.label: "/configs"}, map[string]string{c.file: "{"})
		d := n.pushMade("site/z", "1", image).Digest.String()
		_, err := n.client().Prune(t.Context(), api.PruneRequest{Held: true, KeepYoungerThan: new(time.Duration)})
		if err == nil || !strings.Contains(err.Error(), "site/z@"+d) {
			t.Errorf("%v: %v, want an error with the image", c, err)
		}
		n.want(http.StatusAccepted, http.MethodDelete, "/v2/site/z/manifests/"+d, "", nil)
	}
	if got := n.pruned(api.PruneRequest{Held: true}); !slices.Equal(got, []string{part}) {
		t.Errorf("pruned %v, want %s", got, part)
	}
}

func TestRetentionKeepsTheImagesOfACatalogThatArrivesBetweenTwoRuns(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	listed := n.pushPart("listed", "a")
	n.pushPart("newest", "b")
	n.pushMade("site/index", "v0", releasetest.NewImage(t, "amd64", nil, map[string]string{"a": "ordinary"}))
	n.apply(retentionHead + `  - {repositories: [site/parts], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	if due := retentionTags(n.retain(true), true); len(due) != 1 {
		t.Fatalf("retention would delete %v, want one tag", due)
	}

	n.pushMade("site/index", "v1", catalogWith(t, listed))
	if gone := retentionTags(n.retain(false), true); len(gone) != 0 {
		t.Errorf("retention has deleted %v", gone)
	}
}
