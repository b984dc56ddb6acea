package imageapi

import (
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// errReadOnly is the answer to changes while the registry is read-only.
var errReadOnly = fmt.Errorf("%w: the registry is read-only until an administrator turns "+
	"read-only mode off", meta.ErrConflict)

// answer returns the error for a client when [Images] or the metadata have refused to change an object.
func answer(err error, r schema.GroupResource, name string) error {
	switch {
	case errors.Is(err, apiserver.ErrForbidden):
		return apierrors.NewForbidden(r, name, err)
	case meta.Absent(err):
		return apierrors.NewNotFound(r, name)
	case errors.Is(err, meta.ErrConflict):
		return apierrors.NewConflict(r, name, err)
	case errors.Is(err, meta.ErrName): // the names are valid, so the object is too large
		return apierrors.NewRequestEntityTooLargeError("an image stream must have less than 1 MiB; remove tags from its spec")
	case errors.Is(err, meta.ErrUnavailable), errors.Is(err, meta.ErrFull):
		return apierrors.NewServiceUnavailable(err.Error())
	}
	return err
}
