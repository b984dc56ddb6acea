package imageapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
)

// secrets returns the subresource imagestreams/secrets: the credentials for imports into a stream. The list is empty,
// because the credentials belong to the registry, and clients never get them.
func (a *API) secrets() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreams/secrets", Kind: "SecretList", Namespaced: true,
		New: func() runtime.Object { return new(imagev1.SecretList) },
		Get: func(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
			_, err := a.stream(ctx, apiserver.VerbGet, resource("imagestreams/secrets"), k, k.Name, noTags())
			return new(imagev1.SecretList), err
		},
	}
}

// status returns the subresource imagestreams/status. Clients can read it. They cannot change it, because the status
// follows from the tags of the repository.
func (a *API) status() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreams/status", Kind: "ImageStream", Namespaced: true,
		New:     func() runtime.Object { return new(imagev1.ImageStream) },
		Columns: streamColumns(), Row: streamRow,
		Get: a.getStream, Update: a.updateStatus,
	}
}

var errStatus = errors.New("the registry writes the status itself; delete tags with oc tag -d; " +
	"an administrator can delete old images with skerry prune")

// updateStatus accepts a status without changes. So clients can send back what they have read.
func (a *API) updateStatus(
	ctx context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), _ apiserver.WriteOptions,
) (runtime.Object, bool, error) {
	r := resource("imagestreams/status")
	s, err := a.stream(ctx, apiserver.VerbUpdate, r, k, k.Name, allTags())
	if err != nil {
		return nil, false, err
	}
	next, err := change(s.DeepCopy())
	if err != nil {
		return nil, false, err
	}
	// Clients have read the times in whole seconds.
	is, err := json.Marshal(s.Status)
	if err != nil {
		return nil, false, err
	}
	wanted, err := json.Marshal(next.(*imagev1.ImageStream).Status)
	if err == nil && !bytes.Equal(is, wanted) {
		err = apierrors.NewForbidden(r, k.Name, errStatus)
	}
	return s, false, err
}
