package imageapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/apiserver"
)

const (
	streamBytesMax  = 1 << 20 // of a stream without its pushed images, because package meta stores no more
	importImagesMax = 10_000
	problemsMax     = 20 // in one answer, because the time to join their messages grows with the square
)

// permit returns the function [apiserver.Resource.Permit] of a resource. Every object belongs to the stream with which
// its name begins.
func permit(plural string) func(context.Context, apiserver.Verb, apiserver.Key) error {
	return func(ctx context.Context, verb apiserver.Verb, k apiserver.Key) error {
		stream, _, _ := strings.Cut(k.Name, ":")
		if stream == "" {
			stream = "*" // only a role for the whole namespace allows this name
		}
		r := resource(plural)
		repo := string(repository(k.Namespace, stream))
		if plural == "imagestreamimports" {
			if err := apiserver.Authorize(ctx, VerbImport, repo, r, k); !apierrors.IsForbidden(err) {
				return err
			}
		}
		if verb == apiserver.VerbCreate {
			verb = apiserver.VerbUpdate // as in [API.write]
		}
		return apiserver.Authorize(ctx, verb, repo, r, k)
	}
}

// document returns the part of a stream that is stored, as JSON. It returns an error if that part is too large.
func document(s *imagev1.ImageStream) ([]byte, error) {
	kept := *s
	kept.TypeMeta = metav1.TypeMeta{}
	kept.Namespace = ""
	kept.Name = ""
	kept.ResourceVersion = ""
	kept.Status = imagev1.ImageStreamStatus{Tags: ownStatus(s)}
	doc, err := json.Marshal(&kept)
	if err != nil {
		return nil, fmt.Errorf("write image stream %s/%s: %w", s.Namespace, s.Name, err)
	}
	if len(doc) <= streamBytesMax {
		return doc, nil
	}
	return nil, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf(
		"the image stream has %d bytes without its pushed images, and the limit is %s; remove tags or annotations",
		len(doc), plain.Bytes(streamBytesMax)))
}

// checkImportSize returns an error if a client asks for too many images at once.
func checkImportSize(i *imagev1.ImageStreamImport) error {
	if len(i.Spec.Images) <= importImagesMax {
		return nil
	}
	return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("spec.images has %d images, and the limit is %d; "+
		"import them in several requests", len(i.Spec.Images), importImagesMax))
}

// invalidObject returns the answer for an object with problems. It names only the first ones.
func invalidObject(kind, name string, problems field.ErrorList) error {
	return apierrors.NewInvalid(imagev1.GroupVersion.WithKind(kind).GroupKind(), name,
		problems[:min(len(problems), problemsMax)])
}
