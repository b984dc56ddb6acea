package apiserver

import (
	"errors"
	"fmt"
	"mime"
	"net/http"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"

	"skerry.dev/skerry/appliance/plain"
)

const (
	contentYAML     = "application/yaml"
	contentProtobuf = "application/vnd.kubernetes.protobuf"
)

// A codec reads and writes the objects of all resources.
type codec struct {
	scheme               *runtime.Scheme
	json, yaml, protobuf runtime.Serializer
}

func newCodec(resources []Resource) codec {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"}) // controllers send options of this version
	for _, r := range resources {
		gv := r.groupVersion()
		metav1.AddToGroupVersion(scheme, gv)
		if r.New != nil {
			scheme.AddKnownTypeWithName(gv.WithKind(r.Kind), r.New())
		}
	}
	serializer := func(yaml bool) runtime.Serializer {
		return json.NewSerializerWithOptions(json.DefaultMetaFactory, noOtherKind{}, scheme,
			json.SerializerOptions{Yaml: yaml, Strict: true})
	}
	return codec{scheme, serializer(false), serializer(true), protobuf.NewSerializer(noOtherKind{}, scheme)}
}

// noOtherKind keeps a serializer from decoding a body whose kind the path does not accept. The limits are checked for
// the accepted kind only, and a Pod can have quantities that take hours to read.
type noOtherKind struct{}

// New implements [runtime.ObjectCreater].
func (noOtherKind) New(kind schema.GroupVersionKind) (runtime.Object, error) {
	return nil, otherKindError(kind)
}

type otherKindError schema.GroupVersionKind

func (e otherKindError) Error() string {
	return fmt.Sprintf("the body has the kind %s", e.Kind)
}

// readBody returns the body of a request and its media type.
func readBody(r *http.Request, bytesMax int) (body []byte, mediaType string, err error) {
	if body, err = plain.ReadAll(r.Body, "the body", bytesMax); err != nil {
		return nil, "", refused(err, "complete")
	}
	mediaType, _, err = mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil {
		mediaType = contentJSON
	}
	return body, mediaType, nil
}

// decode reads an object into a new value of the type of into. The warnings are about unknown and repeated fields. The
// caller must have checked the limits, see [checkBody].
func (c codec) decode(body []byte, mediaType string, kind schema.GroupVersionKind, into runtime.Object) (
	obj runtime.Object, warnings []error, err error,
) {
	var from runtime.Decoder
	switch mediaType {
	case contentJSON:
		from = c.json
	case contentYAML:
		from = c.yaml
	case contentProtobuf:
		from = c.protobuf
	default:
		return nil, nil, unsupported(mediaType, contentJSON, contentYAML, contentProtobuf)
	}
	obj, _, err = from.Decode(body, &kind, into)
	if strict, is := runtime.AsStrictDecodingError(err); is && obj != nil {
		warnings, err = strict.Errors(), nil
	}
	if errors.As(err, new(otherKindError)) {
		return nil, nil, apierrors.NewBadRequest(fmt.Sprintf("%v; this path accepts only %s of %s",
			err, kind.Kind, kind.GroupVersion()))
	}
	if err != nil {
		return nil, nil, refused(err, "a valid "+kind.Kind)
	}
	return obj, warnings, nil
}

// typed returns a copy of an object that names its kind. The copy is shallow. If the object does not know its kind, the
// kind is the name of its type, in the API group of the resource.
func typed(r *Resource, obj runtime.Object) runtime.Object {
	old := reflect.ValueOf(obj).Elem()
	value := reflect.New(old.Type())
	value.Elem().Set(old)
	obj = value.Interface().(runtime.Object) //nolint:forcetypeassert // it has the type of obj
	if obj.GetObjectKind().GroupVersionKind().Empty() {
		kind := schema.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: old.Type().Name()}
		if _, is := obj.(*metav1.Status); is {
			kind = metav1.Unversioned.WithKind(kind.Kind)
		}
		obj.GetObjectKind().SetGroupVersionKind(kind)
	}
	if meta.IsListType(obj) && meta.LenList(obj) == 0 {
		_ = meta.SetList(obj, nil) // [] in JSON, not null; it cannot fail without items
	}
	return obj
}
