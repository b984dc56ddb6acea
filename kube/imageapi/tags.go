package imageapi

import (
	"context"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// tags returns the resource imagetags: a tag with its spec and its history. Clients change tags as imagestreamtags.
func (a *API) tags() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagetags", Singular: "imagetag", Kind: "ImageTag", ShortNames: []string{"itag"}, Namespaced: true,
		New:     func() runtime.Object { return new(imagev1.ImageTag) },
		Columns: tagColumns(), Row: tagRow,
		Get: a.getTag, List: a.listTags, Delete: a.deleteTag("imagetags"),
	}
}

func (a *API) getTag(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	r := resource("imagetags")
	name, tag, err := splitTag(k.Name)
	if err != nil {
		return nil, err
	}
	s, err := a.stream(ctx, apiserver.VerbGet, r, k, name, oneTag(tag))
	if err != nil {
		return nil, err
	}
	t := newTag(s, tag)
	if t.Spec == nil && t.Status == nil {
		return nil, apierrors.NewNotFound(r, k.Name)
	}
	if latest(s, tag) != nil {
		t.Image = &newStreamTag(s, tag).Image
		err = a.fill(ctx, s, t.Image)
	}
	return t, err
}

func (a *API) listTags(ctx context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	wrap := func(m metav1.ListMeta, items []imagev1.ImageTag) runtime.Object {
		return &imagev1.ImageTagList{ListMeta: m, Items: items}
	}
	return list(ctx, a, namespace, o, wrap, func(p *page[imagev1.ImageTag], repo meta.RepoName) error {
		return a.eachTag(repo, o, func(s *imagev1.ImageStream, tag, token string) bool {
			t := newTag(s, tag)
			return p.add(token, t, *t)
		})
	})
}

func newTag(s *imagev1.ImageStream, tag string) *imagev1.ImageTag {
	t := &imagev1.ImageTag{ObjectMeta: *s.ObjectMeta.DeepCopy(), Spec: specTag(s, tag).DeepCopy()}
	if h := statusTag(s, tag); h != nil && len(h.Items)+len(h.Conditions) > 0 {
		t.Status = h.DeepCopy()
	}
	t.Name = s.Name + ":" + tag
	return t
}
