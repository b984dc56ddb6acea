package apiserver

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/patch"
)

// patch changes an object as the body says.
func (r responder) patch(k Key) error {
	if err := r.permit(VerbUpdate, k); err != nil {
		return err
	}
	body, mediaType, err := readBody(r.r, bodyMax)
	if err != nil {
		return err
	}
	var change patch.Func
	switch types.PatchType(mediaType) {
	case types.JSONPatchType:
		change, err = patch.JSON(body)
	case types.MergePatchType:
		change, err = patch.Merge(body)
	case types.StrategicMergePatchType:
		change, err = patch.With(body, func(old, text []byte) ([]byte, error) {
			return strategicMerge(old, text, r.res.New())
		})
	case types.ApplyPatchType:
		return r.apply(k, body)
	default:
		return unsupported(mediaType, string(types.JSONPatchType), string(types.MergePatchType),
			string(types.StrategicMergePatchType), string(types.ApplyPatchType))
	}
	if err != nil {
		return refused(err, "a JSON patch")
	}
	return r.store(k, func(old runtime.Object) (runtime.Object, error) {
		if old == nil {
			return nil, apierrors.NewNotFound(r.res.GroupResource(), k.Name)
		}
		var before bytes.Buffer
		if err := r.codec.json.Encode(typed(r.res, old), &before); err != nil {
			return nil, err
		}
		after, err := change(before.Bytes())
		if err == nil {
			err = checkPatched(after)
		}
		if errors.Is(err, plain.ErrLimit) {
			return nil, refused(err, "a patch")
		}
		if err != nil {
			return nil, Refuse(http.StatusUnprocessableEntity, fmt.Sprintf("the patch does not fit %s: %v", k.Name, err), 0)
		}
		obj, m, err := r.parse(after, contentJSON, k)
		if err != nil {
			return nil, err
		}
		return r.prepareReplacement(old, obj, WriteOptions{ResourceVersion: m.GetResourceVersion(), UID: m.GetUID()})
	})
}
