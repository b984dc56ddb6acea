package imageapi_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// from returns an ImageStreamTag as oc tag sends it.
func from(name, kind, source string) *imagev1.ImageStreamTag {
	t := &imagev1.ImageStreamTag{Name: name, Namespace: "team"}
	t.Tag = &imagev1.TagReference{From: &corev1.ObjectReference{Kind: kind, Name: source}}
	return t
}

// setTag is oc tag.
func (w *world) setTag(name, kind, source string) (t *imagev1.ImageStreamTag, created bool, err error) {
	w.t.Helper()
	return put(w, "imagestreamtags", "team", name, func(*imagev1.ImageStreamTag) *imagev1.ImageStreamTag {
		return from(name, kind, source)
	})
}

func (w *world) delete(resource, name string) error {
	_, err := w.by[resource].Delete(w.ctx(), apiserver.Key{Namespace: "team", Name: name}, apiserver.WriteOptions{})
	return err
}

func TestTagsAreSetAndDeleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	one, two := w.push("team/app", "one", "v1"), w.push("team/app", "two", "v2")
	for _, test := range []struct {
		name, kind, source string
		created            bool
		want               string
	}{
		{"app:prod", "ImageStreamImage", "app@" + one.String(), true, one.String()},
		{"app:prod", "ImageStreamTag", "app:v2", false, two.String()},
		{"app:latest", "ImageStreamTag", "v1", true, one.String()},
		{"web:v1", "ImageStreamTag", "app:v1", true, one.String()}, // makes the stream, too
		{"app:alias", "ImageStreamTag", "later", true, ""},
	} {
		tag, created, err := w.setTag(test.name, test.kind, test.source)
		if err != nil || created != test.created || tag.Image.Name != test.want {
			t.Errorf("tag %s %s: %+v, created %t, %v", test.source, test.name, tag, created, err)
		}
	}
	if at, err := w.ResolveTag("team/web", "v1"); err != nil || at.Digest != one {
		t.Errorf("the registry has %s for team/web:v1, %v; want %s", at.Digest, err, one)
	}
	s := get[imagev1.ImageStream](w, "imagestreams", "team", "app")
	if len(s.Spec.Tags) != 3 || s.Generation != 5 || *s.Spec.Tags[2].Generation != 3 {
		t.Errorf("generation %d, spec %+v", s.Generation, s.Spec.Tags)
	}

	w.must(w.delete("imagestreamtags", "web:v1"))
	if s := get[imagev1.ImageStream](w, "imagestreams", "team", "web"); len(s.Status.Tags)+len(s.Spec.Tags) != 0 {
		t.Errorf("the stream without its last tag has %+v", s)
	}
	w.must(w.delete("imagetags", "app:v2")) // which prod has, too
	if _, err := w.ResolveTag("team/app", "v2"); !meta.Absent(err) {
		t.Errorf("the deleted tag: %v", err)
	}
	if err := w.delete("imagestreamtags", "app:v2"); reason(err) != metav1.StatusReasonNotFound {
		t.Errorf("delete the tag again: %v", err)
	}
	w.push("team/app", "three", "locked")
	if err := w.delete("imagestreamtags", "app:locked"); reason(err) != metav1.StatusReasonConflict {
		t.Errorf("delete a protected tag: %v", err)
	}
}

func TestOnlyWhatASourceHasCanBeTagged(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	d := w.push("other/app", "one", "v1")
	for name, tag := range map[string]*imagev1.ImageStreamTag{
		"no such tag":    from("app:x", "ImageStreamTag", "web:v1"),
		"no such image":  from("app:x", "ImageStreamImage", "app@sha256:12"),
		"an odd kind":    from("app:x", "Pod", "app"),
		"an odd name":    from("App:x", "ImageStreamTag", "v1"),
		"an odd tag":     from("app:-x", "ImageStreamTag", "v1"),
		"no source name": from("app:x", "ImageStreamTag", ""),
	} {
		_, err := w.by["imagestreamtags"].Create(w.ctx(), "team", tag, apiserver.WriteOptions{})
		if reason(err) != metav1.StatusReasonInvalid {
			t.Errorf("%s: %v, want Invalid", name, err)
		}
	}
	// A user who may not pull from the source gets the same answer for images that exist.
	ctx := apiserver.WithUser(t.Context(), user("team/"))
	var answers []string
	for _, source := range []string{"app@" + d.String(), "app@sha256:12"} {
		tag := from("app:x", "ImageStreamImage", source)
		tag.Tag.From.Namespace = "other"
		_, err := w.by["imagestreamtags"].Create(ctx, "team", tag, apiserver.WriteOptions{})
		answers = append(answers, string(reason(err)))
	}
	if answers[0] != "Invalid" || answers[1] != "Invalid" {
		t.Errorf("answers %q, want Invalid twice", answers)
	}
	if _, err := w.Stream("team/app"); !meta.Absent(err) {
		t.Errorf("after all errors, there is a stream: %v", err)
	}
}

func TestAStreamKeepsItsLabels(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	d := w.push("team/app", "one", "v1")
	before := get[imagev1.ImageStream](w, "imagestreams", "team", "app")
	label := func(s *imagev1.ImageStream) *imagev1.ImageStream {
		s = s.DeepCopy()
		s.Labels = map[string]string{"tier": "front"}
		s.Status = imagev1.ImageStreamStatus{DockerImageRepository: "elsewhere"}
		return s
	}
	s, created, err := put(w, "imagestreams", "team", "app", label)
	if err != nil || created || s.Generation != 1 || s.UID != before.UID || s.ResourceVersion == before.ResourceVersion {
		t.Fatalf("label: %+v, created %t, %v", s, created, err)
	}
	s, _, err = put(w, "imagestreams", "team", "app", func(s *imagev1.ImageStream) *imagev1.ImageStream {
		s = s.DeepCopy()
		s.Spec.LookupPolicy.Local = true
		return s
	})
	if err != nil || s.Generation != 2 || !s.Spec.LookupPolicy.Local || s.Labels["tier"] != "front" {
		t.Errorf("set the lookup policy: %+v, %v", s, err)
	}
	if len(s.Status.Tags) != 1 || s.Status.Tags[0].Items[0].Image != d.String() ||
		s.Status.DockerImageRepository != "registry.test/team/app" {
		t.Errorf("status %+v; clients cannot change it", s.Status)
	}
}

func TestAnUpdateCanCreateAStream(t *testing.T) { // kubectl apply --server-side does
	t.Parallel()
	w := newWorld(t)
	s, created, err := put(w, "imagestreams", "team", "app", func(old *imagev1.ImageStream) *imagev1.ImageStream {
		if old != nil {
			t.Errorf("old is %+v, want nil", old)
		}
		return &imagev1.ImageStream{Spec: imagev1.ImageStreamSpec{LookupPolicy: imagev1.ImageLookupPolicy{Local: true}}}
	})
	if err != nil || !created || s.Name != "app" || s.Namespace != "team" || !s.Spec.LookupPolicy.Local {
		t.Errorf("%+v, created %t, %v", s, created, err)
	}
}

// Each node adds a label of its own to streams that do not exist yet.
func TestNodesThatCreateOneStreamLoseNoChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.tick = 0 // otherwise ten commands of the other nodes end the lock of a slow one
	const streams = 20
	labels := []string{"one", "two", "three"}
	var nodes sync.WaitGroup
	for _, label := range labels {
		all := w.node().Resources()
		r := all[slices.IndexFunc(all, func(r apiserver.Resource) bool { return r.Name == "imagestreams" })]
		nodes.Go(func() {
			for i := range streams {
				_, _, err := r.Update(w.ctx(), apiserver.Key{Namespace: "team", Name: fmt.Sprint("app", i)},
					func(old runtime.Object) (runtime.Object, error) {
						s, _ := old.(*imagev1.ImageStream)
						if s == nil {
							s = new(imagev1.ImageStream)
						}
						metav1.SetMetaDataLabel(&s.ObjectMeta, label, "")
						return s, nil
					}, apiserver.WriteOptions{})
				if err != nil {
					t.Errorf("stream %d, label %s: %v", i, label, err)
				}
			}
		})
	}
	nodes.Wait()
	for i := range streams {
		s := get[imagev1.ImageStream](w, "imagestreams", "team", fmt.Sprint("app", i))
		if len(s.Labels) != len(labels) {
			t.Errorf("stream %d has the labels %v", i, s.Labels)
		}
	}
}

func TestStreamsAreCreatedAndDeleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	create := func(name string, o apiserver.WriteOptions) error {
		s := &imagev1.ImageStream{Name: name, Namespace: "team"}
		_, err := w.by["imagestreams"].Create(w.ctx(), "team", s, o)
		return err
	}
	if err := create("app", apiserver.WriteOptions{}); reason(err) != metav1.StatusReasonAlreadyExists {
		t.Errorf("create a stream that was pushed: %v", err)
	}
	if err := create("my__app", apiserver.WriteOptions{}); reason(err) != metav1.StatusReasonInvalid {
		t.Errorf("create a stream with an invalid name: %v", err)
	}
	w.must(create("empty", apiserver.WriteOptions{DryRun: true}))
	if _, err := w.Stream("team/empty"); !meta.Absent(err) {
		t.Errorf("a dry run has created a stream: %v", err)
	}
	w.must(create("empty", apiserver.WriteOptions{}))
	if s := get[imagev1.ImageStream](w, "imagestreams", "team", "empty"); s.UID == "" || s.Generation != 1 {
		t.Errorf("new stream %+v", s)
	}
	old := apiserver.WriteOptions{ResourceVersion: "1"}
	_, err := w.by["imagestreams"].Delete(w.ctx(), apiserver.Key{Namespace: "team", Name: "app"}, old)
	if reason(err) != metav1.StatusReasonConflict {
		t.Errorf("delete an old version: %v", err)
	}
	for _, name := range []string{"empty", "app"} {
		w.must(w.delete("imagestreams", name))
		if err := w.delete("imagestreams", name); reason(err) != metav1.StatusReasonNotFound {
			t.Errorf("delete %s again: %v", name, err)
		}
	}
	if deleted, err := w.Deleted("team/app"); err != nil || len(deleted) == 0 {
		t.Errorf("nothing can be restored: %v, %v", deleted, err)
	}
}

func TestOnlyUsersWhoMayPushChangeStreams(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	ctx := apiserver.WithUser(t.Context(), user("other/"))
	k := apiserver.Key{Namespace: "team", Name: "app"}
	tag := apiserver.Key{Namespace: "team", Name: "app:v1"}
	_, created := w.by["imagestreams"].Create(ctx, "team",
		&imagev1.ImageStream{Name: "app", Namespace: "team"}, apiserver.WriteOptions{})
	_, _, updated := w.by["imagestreams"].Update(ctx, k, nil, apiserver.WriteOptions{})
	_, deleted := w.by["imagestreams"].Delete(ctx, k, apiserver.WriteOptions{})
	_, _, tagged := w.by["imagestreamtags"].Update(ctx, tag, nil, apiserver.WriteOptions{})
	_, untagged := w.by["imagestreamtags"].Delete(ctx, tag, apiserver.WriteOptions{})
	for what, err := range map[string]error{
		"create": created, "update": updated, "delete": deleted, "tag": tagged, "delete a tag": untagged,
	} {
		if reason(err) != metav1.StatusReasonForbidden {
			t.Errorf("%s: %v, want Forbidden", what, err)
		}
	}
}

func TestAReadOnlyRegistryChangesNoStream(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.push("team/app", "one", "v1")
	w.has("v1", "one")
	w.readOnly.Store(true)
	_, _, tagged := w.setTag("app:x", "ImageStreamTag", "app:v1")
	i := &imagev1.ImageStreamImport{Namespace: "team", Name: "app"}
	i.Spec.Import = true
	i.Spec.Images = []imagev1.ImageImportSpec{{From: corev1.ObjectReference{Kind: "DockerImage", Name: quay + ":v1"}}}
	_, imported := w.by["imagestreamimports"].Create(w.ctx(), "team", i, apiserver.WriteOptions{})
	if reason(tagged) != metav1.StatusReasonConflict || reason(imported) != metav1.StatusReasonConflict {
		t.Errorf("tag: %v; import: %v; want Conflict", tagged, imported)
	}
}
