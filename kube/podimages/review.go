package podimages

import (
	"context"
	"encoding/json"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// A Resolver returns the name with which nodes pull the image of an image stream tag. It returns "" if the image of the
// container must stay as it is, and a Forbidden error if the caller may not read the image stream.
type Resolver func(ctx context.Context, t Tag) (image string, err error)

// lookupsMax limits the different image stream tags in one review, because each can need a request to the cluster.
const lookupsMax = 1000

// A review is an AdmissionReview of admission.k8s.io/v1, with the fields that this package uses.
type review struct {
	APIVersion string    `json:"apiVersion"`
	Kind       string    `json:"kind"`
	Request    *request  `json:"request,omitempty"`
	Response   *response `json:"response,omitempty"`
}

type request struct {
	UID         string                           `json:"uid"`
	Resource    struct{ Group, Resource string } `json:"resource"`
	SubResource string                           `json:"subResource"`
	Namespace   string                           `json:"namespace"`
	Operation   string                           `json:"operation"`
	Object      json.RawMessage                  `json:"object"`
	OldObject   json.RawMessage                  `json:"oldObject"`
}

type response struct {
	UID       string   `json:"uid"`
	Allowed   bool     `json:"allowed"`
	Patch     []byte   `json:"patch,omitempty"`
	PatchType string   `json:"patchType,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

// A patchOperation is an operation of a JSON patch.
type patchOperation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value string `json:"value"`
}

// Review answers an AdmissionReview. It allows all objects. If an image stream cannot be read now, the image stays, and
// the client gets a warning. Review returns an error if body is not an AdmissionReview, if it has too many images, or
// if the caller may not read an image stream.
func Review(ctx context.Context, body []byte, resolve Resolver) (any, error) {
	var r review
	if err := json.Unmarshal(body, &r); err != nil || r.Request == nil || r.APIVersion != "admission.k8s.io/v1" {
		return nil, apierrors.NewBadRequest("the body is not an AdmissionReview of admission.k8s.io/v1 with a request")
	}
	slots, path, err := r.Request.slots()
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	out := &response{UID: r.Request.UID, Allowed: true}
	var changes []patchOperation
	images := map[Tag]string{}
	for _, s := range slots {
		t, ok := tagOf(s.Image, r.Request.Namespace, s.always)
		if !ok {
			continue
		}
		image, known := images[t]
		if !known {
			if image, err = out.lookUp(ctx, resolve, t, s.Image, len(images)); err != nil {
				return nil, err
			}
			images[t] = image
		}
		if image != "" {
			at := fmt.Sprintf("%s/spec/%s/%d/image", path, s.list, s.index)
			changes = append(changes, patchOperation{Op: "replace", Path: at, Value: image})
		}
	}
	if len(changes) > 0 {
		out.PatchType = "JSONPatch"
		if out.Patch, err = json.Marshal(changes); err != nil {
			return nil, err
		}
	}
	return review{APIVersion: r.APIVersion, Kind: r.Kind, Response: out}, nil
}

// lookUp returns the image for a short name, after so many other ones. If the image stream cannot be read now, it
// adds a warning and returns "".
func (out *response) lookUp(ctx context.Context, resolve Resolver, t Tag, name string, before int) (string, error) {
	if before == lookupsMax {
		return "", apierrors.NewRequestEntityTooLargeError(
			fmt.Sprintf("the pod has more short names of images than the limit of %d", lookupsMax))
	}
	image, err := resolve(ctx, t)
	if apierrors.IsForbidden(err) {
		return "", err
	}
	if err != nil {
		out.Warnings = append(out.Warnings, fmt.Sprintf("image %s not looked up in image streams: %v", name, err))
	}
	return image, nil
}

// slots returns the containers whose images must be looked up, and the path of their pod template as a JSON pointer.
func (r *request) slots() (all []containerSlot, path string, err error) {
	fields, known := templates()[r.Resource.Group+"/"+r.Resource.Resource]
	debug := r.SubResource == "ephemeralcontainers" // kubectl debug
	update := r.Operation == "UPDATE"
	if !known || r.SubResource != "" && !debug || update && r.Resource.Resource == "jobs" {
		return nil, "", nil
	}
	is, err := read(r.Object, fields)
	if err != nil || is.controlled() && !debug {
		return nil, "", err
	}
	var was object
	if update {
		if was, err = read(r.OldObject, fields); err != nil {
			return nil, "", err
		}
	}
	for _, field := range fields {
		path += "/" + field
	}
	return is.changed(was), path, nil
}
