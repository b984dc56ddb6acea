package imageapi

import (
	"context"
	"maps"
	"slices"
	"strings"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// streamTags returns the resource imagestreamtags: a tag of a stream with the image that it has now.
func (a *API) streamTags() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreamtags", Singular: "imagestreamtag", Kind: "ImageStreamTag", ShortNames: []string{"istag"},
		Namespaced: true,
		New:        func() runtime.Object { return new(imagev1.ImageStreamTag) },
		Columns:    streamTagColumns(), Row: streamTagRow,
		Get: a.getStreamTag, List: a.listStreamTags,
		Create: a.createStreamTag, Update: a.updateStreamTag, Delete: a.deleteTag("imagestreamtags"),
	}
}

func (a *API) getStreamTag(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	r := resource("imagestreamtags")
	name, tag, err := splitTag(k.Name)
	if err != nil {
		return nil, err
	}
	s, err := a.stream(ctx, apiserver.VerbGet, r, k, name, oneTag(tag))
	if err != nil {
		return nil, err
	}
	if latest(s, tag) == nil {
		return nil, apierrors.NewNotFound(r, k.Name)
	}
	t := newStreamTag(s, tag)
	return t, a.fill(ctx, s, &t.Image)
}

func (a *API) listStreamTags(ctx context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	wrap := func(m metav1.ListMeta, items []imagev1.ImageStreamTag) runtime.Object {
		return &imagev1.ImageStreamTagList{ListMeta: m, Items: items}
	}
	return list(ctx, a, namespace, o, wrap, func(p *page[imagev1.ImageStreamTag], repo meta.RepoName) error {
		return a.eachTag(repo, o, func(s *imagev1.ImageStream, tag, token string) bool {
			if latest(s, tag) == nil {
				return true
			}
			t := newStreamTag(s, tag)
			return p.add(token, t, *t)
		})
	})
}

// eachTag calls f for the tags of a stream that come after the continue token, until f returns false. It reads the
// stream in parts of about a page, and f gets the part that has the tag.
func (a *API) eachTag(
	repo meta.RepoName, o apiserver.ListOptions, f func(s *imagev1.ImageStream, tag, token string) bool,
) error {
	stream := string(repo) + ":"
	after, inStream := strings.CutPrefix(o.Continue, stream)
	if !inStream {
		after = ""
	}
	for part := firstPart(o, after); ; {
		s, known, err := a.load(repo, part)
		if err != nil {
			return err
		}
		if o.Labels != nil && !o.Labels.Matches(labels.Set(s.Labels)) { // tags have the labels of their stream
			return nil
		}
		for _, tag := range namesOfTags(s) {
			if tag > after && !f(s, tag, stream+tag) {
				return nil
			}
		}
		if known.Next == "" {
			return nil
		}
		part.From = known.Next
	}
}

// tagsAtOnce is how many tags of a stream a list reads at once.
const tagsAtOnce = 2000

// firstPart selects the tags that usually fill a page that begins after a tag.
func firstPart(o apiserver.ListOptions, after string) meta.TagSelection {
	if o.Name != "" {
		_, tag, _ := strings.Cut(o.Name, ":")
		return oneTag(tag)
	}
	part := meta.TagSelection{From: meta.Tag(after), Limit: tagsAtOnce}
	if o.Limit > 0 {
		part.Limit = int(min(o.Limit, tagsAtOnce)) + 2 // with the tags before and after the page
	}
	return part
}

// namesOfTags returns the names of the tags in the spec and in the status of a stream, sorted.
func namesOfTags(s *imagev1.ImageStream) (all []string) {
	for _, h := range s.Status.Tags {
		all = append(all, h.Tag)
	}
	for _, t := range s.Spec.Tags {
		all = append(all, t.Name)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// splitTag returns the stream and the tag in the name of an ImageStreamTag or an ImageTag.
func splitTag(name string) (stream, tag string, err error) {
	stream, tag, _ = strings.Cut(name, ":")
	if stream == "" || tag == "" || strings.ContainsAny(tag, ":@") || strings.Contains(stream, "@") {
		return "", "", apierrors.NewBadRequest("the name of a tag must have the form <image stream>:<tag>")
	}
	return stream, tag, nil
}

// latest returns the newest item in the history of a tag. It returns nil if the tag has no image here.
func latest(s *imagev1.ImageStream, tag string) *imagev1.TagEvent {
	h := statusTag(s, tag)
	if h == nil || len(h.Items) == 0 || h.Items[0].Image == "" {
		return nil
	}
	return &h.Items[0]
}

// newStreamTag returns a tag of a stream. Of the image it has only the name and the reference. The tag may have no
// image.
func newStreamTag(s *imagev1.ImageStream, tag string) *imagev1.ImageStreamTag {
	event := imagev1.TagEvent{Created: s.CreationTimestamp}
	if e := latest(s, tag); e != nil {
		event = *e
	}
	t := &imagev1.ImageStreamTag{
		Namespace: s.Namespace, Name: s.Name + ":" + tag, UID: s.UID, ResourceVersion: s.ResourceVersion,
		CreationTimestamp: event.Created, Labels: s.Labels, Annotations: map[string]string{},
		Generation: event.Generation, LookupPolicy: s.Spec.LookupPolicy,
	}
	if h := statusTag(s, tag); h != nil {
		t.Conditions = h.Conditions
	}
	t.Image.Name = event.Image
	t.Image.DockerImageReference = event.DockerImageReference
	if spec := specTag(s, tag); spec != nil {
		t.Tag = spec.DeepCopy()
		maps.Copy(t.Annotations, spec.Annotations)
		if spec.ReferencePolicy.Type == imagev1.LocalTagReferencePolicy && event.Image != "" {
			t.Image.DockerImageReference = s.Status.DockerImageRepository + "@" + event.Image
		}
	}
	return t
}

// These are the kinds of [imagev1.TagReference.From].
const (
	kindStreamTag   = "ImageStreamTag"
	kindStreamImage = "ImageStreamImage"
	kindDockerImage = "DockerImage"
)
