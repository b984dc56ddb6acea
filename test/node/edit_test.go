package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func silent(api.ImagesReport) {}

// pushIndex pushes an index with two images of one blob each, and a signature of it.
func (n *node) pushIndex(repo, tag string) {
	n.t.Helper()
	index := n.pushImage(repo, tag, ocitest.Index(imageOfBlob([]byte(repo+"one")), imageOfBlob([]byte(repo+"two"))))
	signature := "sha256-" + index.Digest.Encoded() + ".sig"
	n.push(repo, signature, []byte(repo+"signature"))
}

// What belongs to an image goes, comes back and is copied with it.
func TestPartsOfAnImageShareItsFate(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	n.pushIndex("team/app", "1.0")
	n.push("team/app", "other", []byte("other"))
	admin := n.client()
	copied, err := admin.CopyImage(t.Context(), api.CopyRequest{Source: "team/app:1.0", Target: "prod/app"})
	if err != nil || copied.Manifests != 4 || copied.Blobs != 3 {
		t.Fatalf("copied %+v, %v", copied, err)
	}
	deleted, err := admin.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app:1.0"}}, silent)
	if got := editSummary(deleted); err != nil || got != "team/app[1.0]; 4 manifests" || deleted.FreedBytes != 0 {
		t.Errorf("deleted %s, %d bytes, %v", got, deleted.FreedBytes, err)
	}
	if _, tags := n.do(http.MethodGet, "/v2/team/app/tags/list", "", nil); !strings.Contains(tags, `["other"]`) {
		t.Errorf("left: %s", tags)
	}
	restored, err := admin.UndeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app:1.0"}}, silent)
	if got := editSummary(restored); err != nil || got != "team/app[1.0]; 4 manifests" {
		t.Errorf("restored %s, %v", got, err)
	}
	if left, err := admin.Deleted(t.Context(), ""); err != nil || len(left) > 0 {
		t.Errorf("still deleted: %+v, %v", left, err)
	}
	// A part alone would leave a broken image.
	part := "prod/app@" + digest.FromBytes(manifestOf([]byte("team/appone"))).String()
	deleted, err = admin.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{part}}, silent)
	if got := editSummary(deleted); err != nil || got != "not "+part+"; 0 manifests" {
		t.Errorf("deleted %s, %v", got, err)
	}
	deleted, err = admin.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"prod/app", "team/*:*"}}, silent)
	freed := int64(len("other") + 3*len("team/app") + len("onetwosignature"))
	if err != nil || deleted.Manifests != 9 || deleted.FreedBytes != freed {
		t.Errorf("deleted %s, %d bytes, %v", editSummary(deleted), deleted.FreedBytes, err)
	}
}

// Forty layers of two indexes that both list the two below have a million million ways through them.
func TestAReadOnlyRegistryShowsWhatADeletionWouldDo(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "v1", []byte("an image"))
	n.apply("apiVersion: imageregistry.operator.openshift.io/v1\nkind: Config\nmetadata: {name: cluster}\n" +
		"spec: {managementState: Managed, readOnly: true}")
	request := api.ImagesRequest{Images: []string{"team/app:v1"}, DryRun: true}
	r, err := n.client().DeleteImages(t.Context(), request, silent)
	if err != nil || len(r.Images) != 1 {
		t.Errorf("dry run: %+v, %v; want one image", r, err)
	}
	request.DryRun = false
	_, err = n.client().DeleteImages(t.Context(), request, silent)
	if err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("deletion: %v, want an error that names read-only", err)
	}
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
}

func TestIndexesThatListEachOtherAreDeletedInTime(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	const indexType = "application/vnd.oci.image.index.v1+json"
	below := ""
	for layer := range 40 {
		var parts []string
		for side := range 2 {
			index := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"manifests":[%s],"annotations":{"n":"%d %d"}}`,
				indexType, below, layer, side)
			reference := digest.FromBytes(index).String()
			parts = append(parts, fmt.Sprintf(`{"mediaType":%q,"digest":%q,"size":%d}`, indexType, reference, len(index)))
			if layer == 39 {
				reference = fmt.Sprint("top", side)
			}
			n.want(http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/"+reference, indexType, index)
		}
		below = strings.Join(parts, ",")
	}
	r, err := n.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app:top*"}}, silent)
	if got := editSummary(r); err != nil || got != "team/app[top0], team/app[top1]; 80 manifests" {
		t.Errorf("deleted %s, %v", got, err)
	}
	if _, err := n.client().CopyImage(t.Context(), api.CopyRequest{Source: "team/app:top0", Target: "a/b"}); err == nil {
		t.Error("a deleted image was copied")
	}
}

// The roles of the registry count, and every act is recorded.
func TestWhoMayDeleteInARepositoryMayDoItByName(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data"), AuditLog: audit})
	for _, repo := range []string{"team/app", "other/app"} {
		n.push(repo, "1", []byte(repo))
	}
	login := func(name string, grants ...string) *api.Client {
		return &api.Client{HTTP: http.DefaultClient, Base: n.url, User: name, Password: n.robot(name, grants...)}
	}
	editor, viewer := login("editor", "registry-editor on team"), login("viewer", "registry-viewer on *")
	if _, err := editor.Status(t.Context()); err == nil {
		t.Error("the editor administers the registry")
	}
	for _, c := range []struct {
		who    *api.Client
		images []string
		want   string
	}{
		{viewer, []string{"team/app:1"}, "not team/app:1; 0 manifests"},
		{viewer, []string{"*"}, "not *; 0 manifests"},
		{editor, []string{"other/app:1", "*/app:1"}, "not other/app:1, team/app[1]; 1 manifests"},
	} {
		r, err := c.who.DeleteImages(t.Context(), api.ImagesRequest{Images: c.images}, silent)
		if got := editSummary(r); err != nil || got != c.want {
			t.Errorf("%s deletes %v: %s, %v, want %s", c.who.User, c.images, got, err, c.want)
		}
	}
	r, err := viewer.UndeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app"}}, silent)
	if got := editSummary(r); err != nil || got != "not team/app; 0 manifests" {
		t.Errorf("the viewer restores: %s, %v", got, err)
	}
	for who, want := range map[*api.Client]int{viewer: 1, editor: 1, login("stranger"): 0} {
		if all, err := who.Deleted(t.Context(), ""); err != nil || len(all) != want {
			t.Errorf("%s sees %d deleted images, %v, want %d", who.User, len(all), err, want)
		}
	}
	r, err = editor.UndeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app"}}, silent)
	if got := editSummary(r); err != nil || got != "team/app[1]; 1 manifests" {
		t.Errorf("the editor restores: %s, %v", got, err)
	}
	for _, target := range []string{"other/app:2", "team/copy"} {
		var refused *api.Failure
		_, err := editor.CopyImage(t.Context(), api.CopyRequest{Source: "other/app:1", Target: target})
		if !errors.As(err, &refused) || refused.Code != http.StatusForbidden {
			t.Errorf("the editor copies to %s from where it may not pull: %v", target, err)
		}
	}
	nobody := &api.Client{HTTP: http.DefaultClient, Base: n.url}
	if _, err := nobody.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"*"}}, silent); err == nil {
		t.Error("a caller without a login was let in")
	}
	text, err := os.ReadFile(audit)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"act":"delete","who":"token:viewer"|"repo":"team/app"|"result":"denied"`,
		`"act":"delete","who":"token:editor"|"repo":"team/app"|"result":"done"`,
		`"act":"undelete","who":"token:editor"|"repo":"team/app"|"result":"done"`,
	} {
		if !slices.ContainsFunc(strings.Split(string(text), "\n"), func(line string) bool {
			lacks := func(part string) bool { return !strings.Contains(line, part) }
			return !slices.ContainsFunc(strings.Split(want, "|"), lacks)
		}) {
			t.Errorf("no record has %s:\n%s", want, text)
		}
	}
}

// Images that pods run stay, whichever pattern names them.
func TestImagesOfTheKubernetesClusterStay(t *testing.T) {
	faketime.Parallel(t)
	url := fakeKubernetes(t, "team/app:runs")
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data"), Kubeconfig: kubeconfig(t, url)})
	n.push("team/app", "runs", []byte("runs"))
	n.push("team/app", "rests", []byte("rests"))
	var r api.ImagesReport
	var err error
	eventually(t, "the first read of the cluster", func() bool {
		r, err = n.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app"}}, silent)
		return err == nil || !strings.Contains(err.Error(), "nothing was deleted")
	})
	if got := editSummary(r); err != nil || got != "not team/app:runs, team/app[rests]; 1 manifests" {
		t.Errorf("deleted %s, %v", got, err)
	}
}

func TestACopyToAHostNameSaysWhereItIs(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.push("shop/app", "v1", []byte("layer"))
	for target, notes := range map[string]int{"harbor.example/shop/app": 1, "prod/app.v2": 0} {
		i, err := n.client().CopyImage(t.Context(), api.CopyRequest{Source: "shop/app:v1", Target: target})
		if err != nil || len(i.Notes) != notes {
			t.Errorf("%s: %q, %v", target, i.Notes, err)
		}
	}
}
