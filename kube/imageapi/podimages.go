package imageapi

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/podimages"
)

// podImages returns the webhook that replaces short names of images in pods. The API server of a cluster calls it
// through the aggregated API, see packaging/kubernetes/imagestreams/lookup.yaml. The name ends in "reviews", like those
// of all resources that change nothing.
func (a *API) podImages() apiserver.Resource {
	return apiserver.Resource{
		Name: "podimagereviews",
		Review: func(ctx context.Context, body []byte) (any, error) {
			return podimages.Review(ctx, body, a.podImage)
		},
	}
}

// podImage implements [podimages.Resolver].
func (a *API) podImage(ctx context.Context, t podimages.Tag) (string, error) {
	k := apiserver.Key{Namespace: t.Namespace, Name: t.Stream}
	s, err := a.stream(ctx, apiserver.VerbGet, resource("imagestreams"), k, t.Stream, oneTag(t.Tag))
	if apierrors.IsNotFound(err) || err == nil && !t.Always && !s.Spec.LookupPolicy.Local {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if latest(s, t.Tag) != nil {
		return newStreamTag(s, t.Tag).Image.DockerImageReference, nil
	}
	if h := statusTag(s, t.Tag); h != nil && len(h.Items) > 0 { // a tag that refers to another registry
		return h.Items[0].DockerImageReference, nil
	}
	// The tag does not exist yet. The short name would lead to a public registry, and so to a stranger's image. With the
	// full name, the pod starts when the tag is pushed.
	return s.Status.DockerImageRepository + ":" + t.Tag, nil
}
