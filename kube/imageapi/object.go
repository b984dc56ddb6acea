package imageapi

import (
	"bytes"
	"encoding/json"
	"fmt"

	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/meta"
)

const (
	// largeObject is the size in bytes from which a decoded object is cached. Such an object has about 50 tags.
	largeObject = 16 << 10
	// objectsMax is the number of cached objects. Each takes up to a few megabytes.
	objectsMax = 4
)

// A cachedObject is valid as long as its document is stored.
type cachedObject struct {
	doc    []byte
	object *imagev1.ImageStream
}

// object returns the stored object of a stream, or a default one. The caller must not change it.
func (a *API) object(s meta.Stream) (*imagev1.ImageStream, error) {
	if s.Object.Version == 0 {
		return &imagev1.ImageStream{
			UID: uid(s), CreationTimestamp: metav1.NewTime(s.Created), Generation: 1,
		}, nil
	}
	if known, is := a.objects.Get(s.Repo); is && bytes.Equal(known.doc, s.Object.Doc) {
		return known.object, nil
	}
	object := new(imagev1.ImageStream)
	if err := json.Unmarshal(s.Object.Doc, object); err != nil {
		return nil, fmt.Errorf("read image stream %s: %w", s.Repo, err)
	}
	if len(s.Object.Doc) >= largeObject {
		a.objects.Add(s.Repo, &cachedObject{s.Object.Doc, object})
	}
	return object, nil
}

// withTags returns a deep copy of an object that has only the wanted tags.
func withTags(object *imagev1.ImageStream, wanted func(meta.Tag) bool) *imagev1.ImageStream {
	part := *object
	part.Spec.Tags, part.Status.Tags = nil, nil
	for _, t := range object.Spec.Tags {
		if wanted(meta.Tag(t.Name)) {
			part.Spec.Tags = append(part.Spec.Tags, t)
		}
	}
	for _, h := range object.Status.Tags {
		if wanted(meta.Tag(h.Tag)) {
			part.Status.Tags = append(part.Status.Tags, h)
		}
	}
	return part.DeepCopy()
}
