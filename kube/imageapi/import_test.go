package imageapi_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

const quay = "quay.test/acme/app"

// importV1 is oc import-image app:v1 --from=quay.test/acme/app:v1, with or without --confirm.
func (w *world) importV1(confirm bool) *imagev1.ImageStreamImport {
	w.t.Helper()
	i := &imagev1.ImageStreamImport{Namespace: "team", Name: "app"}
	i.Spec.Import = confirm
	i.Spec.Images = []imagev1.ImageImportSpec{{
		From: corev1.ObjectReference{Kind: "DockerImage", Name: quay + ":v1"},
		To:   &corev1.LocalObjectReference{Name: "v1"},
	}}
	o, err := w.by["imagestreamimports"].Create(w.ctx(), "team", i, apiserver.WriteOptions{})
	w.must(err)
	return o.(*imagev1.ImageStreamImport)
}

func TestImagesAreImported(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.has("v1", "one")

	shown := w.importV1(false).Status.Images[0]
	if shown.Status.Status != metav1.StatusSuccess || shown.Image == nil || len(shown.Image.DockerImageLayers) != 1 {
		t.Errorf("dry run: %+v", shown)
	}
	if _, err := w.Stream("team/app"); !meta.Absent(err) {
		t.Fatalf("the dry run has created a stream: %v", err)
	}

	done := w.importV1(true).Status
	d, reference := shown.Image.Name, quay+"@"+shown.Image.Name
	if done.Images[0].Image == nil || done.Images[0].Image.DockerImageReference != reference || done.Import == nil {
		t.Fatalf("import: %+v", done)
	}
	s := get[imagev1.ImageStream](w, "imagestreams", "team", "app")
	spec, item := s.Spec.Tags[0], s.Status.Tags[0].Items[0]
	if spec.From.Name != quay+":v1" || item.Image != d || item.DockerImageReference != reference ||
		item.Generation != *spec.Generation {
		t.Errorf("stream %+v", s)
	}
	tag := get[imagev1.ImageStreamTag](w, "imagestreamtags", "team", "app:v1")
	if tag.Image.DockerImageReference != reference {
		t.Errorf("image %+v, want the reference %s", tag.Image, reference)
	}
	if at, err := w.ResolveTag("team/app", "v1"); err != nil || at.Digest.String() != d {
		t.Errorf("the registry has %+v, %v", at, err)
	}
	version := s.ResourceVersion
	w.importV1(true)
	if now := get[imagev1.ImageStream](w, "imagestreams", "team", "app"); now.ResourceVersion != version {
		t.Error("an import that brings nothing new changes the stream")
	}
}

func TestAFailedImportSaysWhy(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i := w.importV1(true).Status
	if s := i.Images[0].Status; s.Status != metav1.StatusFailure || s.Reason != metav1.StatusReasonNotFound {
		t.Errorf("status %+v", s)
	}
	tag := get[imagev1.ImageTag](w, "imagetags", "team", "app:v1")
	if len(tag.Status.Conditions) != 1 || tag.Status.Conditions[0].Reason != "NotFound" {
		t.Errorf("conditions %+v", tag.Status)
	}
	if row := w.by["imagetags"].Row(tag); row[2] != "ImportFailed (NotFound)" {
		t.Errorf("row %q", row)
	}
	w.has("v1", "one")
	w.importV1(true)
	if tag = get[imagev1.ImageTag](w, "imagetags", "team", "app:v1"); len(tag.Status.Conditions) != 0 {
		t.Errorf("after a successful import: %+v", tag.Status.Conditions)
	}
}

func TestTheMostImportantTagsOfARepositoryAreImported(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for n := range 52 {
		w.has(fmt.Sprintf("1.0.%d", n), "one")
	}
	for _, tag := range []string{"zebra", "latest", "v1.1", "1.0.52_a.b"} {
		w.has(tag, "one")
	}
	i := &imagev1.ImageStreamImport{Namespace: "team", Name: "app"}
	i.Spec.Import = true
	i.Spec.Repository = &imagev1.RepositoryImportSpec{From: corev1.ObjectReference{Kind: "DockerImage", Name: quay}}
	_, err := w.by["imagestreamimports"].Create(w.ctx(), "team", i, apiserver.WriteOptions{})
	w.must(err)
	r := i.Status.Repository
	if len(r.Images) != 50 || r.Images[0].Tag != "latest" || r.Images[1].Tag != "v1.1" || r.Images[2].Tag != "1.0.52_a.b" {
		t.Errorf("imported %d images, the first %s, %s, %s", len(r.Images), r.Images[0].Tag, r.Images[1].Tag, r.Images[2].Tag)
	}
	if last := r.AdditionalTags[len(r.AdditionalTags)-1]; len(r.AdditionalTags) != 6 || last != "zebra" {
		t.Errorf("left out %q", r.AdditionalTags)
	}
	if n := len(get[imagev1.ImageStream](w, "imagestreams", "team", "app").Status.Tags); n != 50 {
		t.Errorf("the stream has %d tags", n)
	}
}

func TestUsersImportOnlyWhatAdministratorsAllow(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := apiserver.WithUser(t.Context(), pusher{})
	for source, want := range map[string]metav1.StatusReason{
		quay + ":v1": metav1.StatusReasonForbidden, "quay.test/free/app:v2": "",
	} {
		i := &imagev1.ImageStreamImport{Namespace: "team", Name: "app"}
		i.Spec.Images = []imagev1.ImageImportSpec{{From: corev1.ObjectReference{Kind: "DockerImage", Name: source}}}
		_, imports := w.by["imagestreamimports"].Create(ctx, "team", i, apiserver.WriteOptions{})
		tag := from("app:"+source[len(source)-2:], "DockerImage", source)
		_, tags := w.by["imagestreamtags"].Create(ctx, "team", tag, apiserver.WriteOptions{})
		if reason(imports) != want || reason(tags) != want {
			t.Errorf("%s: import: %v; tag: %v; want %q", source, imports, tags, want)
		}
	}
}

// A pusher may pull, push and delete everywhere.
type pusher struct{ user }

func (pusher) Allow(_ context.Context, verb apiserver.Verb, _ string) error {
	if verb == "import" {
		return apiserver.ErrForbidden
	}
	return nil
}

func TestTagsFollowTheirSource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.run()
		w.has("v1", "one")
		has := func(what, tag, name string) {
			t.Helper()
			wait.For(t.Context(), time.Second)
			want := w.manifest(t.Context(), "tmp", name).Digest
			if at, err := w.ResolveTag("team/app", meta.Tag(tag)); err != nil || at.Digest != want {
				t.Errorf("%s: tag %s has %s, %v; want %s", what, tag, at.Digest, err, want)
			}
		}
		scheduled := from("app:quay", "DockerImage", quay+":v1")
		scheduled.Tag.ImportPolicy.Scheduled = true
		_, err := w.by["imagestreamtags"].Create(w.ctx(), "team", scheduled, apiserver.WriteOptions{})
		w.must(err)
		has("set", "quay", "one")
		wait.For(t.Context(), time.Hour)
		if n := w.imports.Load(); n != 1 {
			t.Errorf("%d imports of an image that has not changed, want 1", n)
		}
		w.holds.Store(true)
		w.has("v1", "scanned")
		wait.For(t.Context(), 16*time.Minute)
		has("before the pass", "quay", "one")
		w.holds.Store(false)
		w.push("team/other", "a change of the metadata", "1")
		has("after the pass", "quay", "scanned")
		w.has("v1", "two")
		wait.For(t.Context(), 16*time.Minute)
		has("on schedule", "quay", "two")

		_, _, err = w.setTag("app:alias", "ImageStreamTag", "app:quay")
		w.must(err)
		has("alias", "alias", "two")
		w.push("team/app", "three", "quay")
		has("after a push", "alias", "three")
		w.push("team/app", "four", "alias") // which stays until the source changes again
		has("after a push to the alias", "alias", "four")
	})
}

type heldError struct{ w *world }

func (heldError) Error() string    { return "the image waits for its scan" }
func (e heldError) Outdated() bool { return !e.w.holds.Load() }
