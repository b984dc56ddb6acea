package apiserver

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/rand"

	"skerry.dev/skerry/appliance/api/outcome"
)

// An answer answers one request about the objects of a resource.
type answer struct {
	*handler
	w      http.ResponseWriter
	r      *http.Request
	res    *Resource
	format format
}

// compressMin is the size from which answers are compressed, as in Kubernetes. Lists of images reach it soon.
const compressMin = 128 << 10

// send writes an object in the format that the client wants.
func (a answer) send(code int, obj runtime.Object) error {
	obj, err := a.format.convert(a.res, obj)
	if err != nil {
		return err
	}
	encoder, contentType := a.codec.json, contentJSON
	if a.format.protobuf {
		encoder = a.codec.protobuf
		contentType = contentProtobuf
	}
	var body bytes.Buffer
	if err := encoder.Encode(obj, &body); err != nil {
		return err
	}
	a.w.Header().Set("Content-Type", contentType)
	if body.Len() < compressMin || !acceptsGzip(a.r) {
		a.w.WriteHeader(code)
		_, _ = body.WriteTo(a.w) // fails if the client has gone
		return nil
	}
	a.w.Header().Set("Content-Encoding", "gzip")
	a.w.WriteHeader(code)
	compressed := gzip.NewWriter(a.w)
	_, _ = body.WriteTo(compressed)
	_ = compressed.Close()
	return nil
}

func (a answer) get(k Key) error {
	get := a.res.Get
	if a.format.onlyRows() && a.res.GetRow != nil {
		get = a.res.GetRow
	}
	obj, err := get(a.r.Context(), k)
	if err != nil {
		return err
	}
	return a.send(http.StatusOK, obj)
}

func (a answer) list(namespace string) error {
	o, _, namespace, err := listOptions(a.r.URL.Query(), namespace)
	if err != nil {
		return err
	}
	read := a.res.List
	if a.format.onlyRows() && a.res.ListRows != nil {
		read = a.res.ListRows
	}
	list, err := read(a.r.Context(), namespace, o)
	if err != nil {
		return err
	}
	return a.send(http.StatusOK, list)
}

// kind returns the kind of the objects that the resource accepts.
func (a answer) kind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: a.res.Group, Version: a.res.Version, Kind: a.res.Kind}
}

// bytesMax returns the size of the largest object that the resource accepts.
func (a answer) bytesMax() int {
	if a.res.Namespaced {
		return bodyMax
	}
	return smallBodyMax
}

// read returns the object in the body of a request. It belongs into the namespace.
func (a answer) read(body []byte, mediaType string, k Key) (runtime.Object, metav1.Object, error) {
	if err := checkBody(body, mediaType, a.bytesMax(), a.res.New()); err != nil {
		return nil, nil, refused(err, "a valid "+a.res.Kind)
	}
	return a.parse(body, mediaType, k)
}

// parse reads an object that is within the limits, and reports unknown fields as the client wants it.
func (a answer) parse(body []byte, mediaType string, k Key) (runtime.Object, metav1.Object, error) {
	obj, warnings, err := a.codec.decode(body, mediaType, a.kind(), a.res.New())
	if err != nil {
		return nil, nil, err
	}
	if err := a.validated(warnings); err != nil {
		return nil, nil, err
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, nil, err
	}
	if m.GetNamespace() == "" {
		m.SetNamespace(k.Namespace)
	}
	if m.GetNamespace() != k.Namespace {
		return nil, nil, apierrors.NewBadRequest(fmt.Sprintf(
			"the object has the namespace %q, but the path has %q", m.GetNamespace(), k.Namespace))
	}
	if m.GetName() == "" {
		m.SetName(k.Name)
	}
	if k.Name != "" && m.GetName() != k.Name {
		return nil, nil, apierrors.NewBadRequest(fmt.Sprintf(
			"the object has the name %q, but the path has %q", m.GetName(), k.Name))
	}
	return obj, m, nil
}

// validated does with the unknown fields of a body what the client wants: to refuse the body, to warn or to ignore
// them.
func (a answer) validated(problems []error) error {
	switch validation := a.r.URL.Query().Get("fieldValidation"); validation {
	case metav1.FieldValidationIgnore:
	case metav1.FieldValidationStrict:
		if len(problems) > 0 {
			return apierrors.NewBadRequest("strict decoding error: " + errors.Join(problems...).Error())
		}
	case metav1.FieldValidationWarn, "":
		for _, p := range problems {
			if header, err := net.NewWarningHeader(299, "-", fmt.Sprintf("%.*s", warningMax, p)); err == nil {
				a.w.Header().Add("Warning", header)
			}
		}
	default:
		return apierrors.NewBadRequest(fmt.Sprintf("fieldValidation is %q; it can be Ignore, Warn or Strict", validation))
	}
	return nil
}

func (a answer) create(namespace string) error {
	o, err := writeOptions(a.r)
	if err != nil {
		return err
	}
	body, mediaType, err := readBody(a.r, a.bytesMax())
	if denied := a.permit(VerbCreate, Key{namespace, nameIn(body, mediaType)}); denied != nil || err != nil {
		return cmp.Or(denied, err)
	}
	obj, m, err := a.read(body, mediaType, Key{Namespace: namespace})
	if err != nil {
		return err
	}
	if m.GetName() == "" && m.GetGenerateName() != "" {
		m.SetName(m.GetGenerateName() + rand.String(5))
	}
	outcome.Of(a.r.Context()).Object = path.Join(strings.ToLower(a.res.Kind), namespace, m.GetName())
	if obj, err = a.res.Create(a.r.Context(), namespace, obj, o); err != nil {
		return err
	}
	return a.send(http.StatusCreated, obj)
}

// update replaces an object, or creates it if the client does not expect a version of it.
func (a answer) update(k Key) error {
	if err := a.permit(VerbUpdate, k); err != nil {
		return err
	}
	body, mediaType, err := readBody(a.r, a.bytesMax())
	if err != nil {
		return err
	}
	obj, m, err := a.read(body, mediaType, k)
	if err != nil {
		return err
	}
	wanted := WriteOptions{ResourceVersion: m.GetResourceVersion(), UID: m.GetUID()}
	return a.store(k, func(old runtime.Object) (runtime.Object, error) {
		if old == nil && wanted != (WriteOptions{}) {
			return nil, apierrors.NewNotFound(a.res.GroupResource(), k.Name)
		}
		return a.succeed(old, obj.DeepCopyObject(), wanted)
	})
}

// succeed returns an object that may take the place of old, which can be nil.
func (a answer) succeed(old, obj runtime.Object, wanted WriteOptions) (runtime.Object, error) {
	if old == nil {
		return obj, nil
	}
	before, err := meta.Accessor(old)
	if err != nil {
		return nil, err
	}
	if err := wanted.Check(a.res.GroupResource(), before); err != nil {
		return nil, err
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, err
	}
	m.SetUID(before.GetUID())
	m.SetCreationTimestamp(before.GetCreationTimestamp())
	return a.managed(old, obj)
}

// store changes an object, and answers with the result.
func (a answer) store(k Key, change func(old runtime.Object) (runtime.Object, error)) error {
	o, err := writeOptions(a.r)
	if err != nil {
		return err
	}
	obj, created, err := a.res.Update(a.r.Context(), k, change, o)
	if err != nil {
		return err
	}
	if created {
		return a.send(http.StatusCreated, obj)
	}
	return a.send(http.StatusOK, obj)
}

// deleteOptions reads the body and the query of a delete.
func (a answer) deleteOptions() (WriteOptions, error) {
	o, err := writeOptions(a.r)
	if err != nil {
		return o, err
	}
	body, mediaType, err := readBody(a.r, smallBodyMax)
	if err != nil || len(body) == 0 {
		return o, err
	}
	if err := checkBody(body, mediaType, smallBodyMax, new(metav1.DeleteOptions)); err != nil {
		return o, refused(err, "a valid DeleteOptions")
	}
	kind := schema.GroupVersionKind{Group: a.res.Group, Version: a.res.Version, Kind: "DeleteOptions"}
	obj, _, err := a.codec.decode(body, mediaType, kind, new(metav1.DeleteOptions))
	if err != nil {
		return o, err
	}
	options := obj.(*metav1.DeleteOptions) //nolint:forcetypeassert // decode has checked it
	o.DryRun = o.DryRun || len(options.DryRun) > 0
	outcome.Of(a.r.Context()).DryRun = o.DryRun
	if p := options.Preconditions; p != nil {
		if p.UID != nil {
			o.UID = *p.UID
		}
		if p.ResourceVersion != nil {
			o.ResourceVersion = *p.ResourceVersion
		}
	}
	return o, nil
}

func (a answer) delete(k Key) error {
	if err := a.permit(VerbDelete, k); err != nil {
		return err
	}
	o, err := a.deleteOptions()
	if err != nil {
		return err
	}
	obj, err := a.res.Delete(a.r.Context(), k, o)
	if err != nil {
		return err
	}
	return a.send(http.StatusOK, obj)
}

// deleteAll deletes the objects that match the query, and answers with them.
func (a answer) deleteAll(namespace string) error {
	o, err := a.deleteOptions()
	if err != nil {
		return err
	}
	which, _, namespace, err := listOptions(a.r.URL.Query(), namespace)
	if err != nil {
		return err
	}
	list, err := a.res.List(a.r.Context(), namespace, which)
	if err != nil {
		return err
	}
	err = meta.EachListItem(list, func(item runtime.Object) error {
		m, err := meta.Accessor(item)
		if err != nil {
			return err
		}
		_, err = a.res.Delete(a.r.Context(), Key{m.GetNamespace(), m.GetName()}, o)
		if apierrors.IsNotFound(err) {
			return nil // another client was faster
		}
		return err
	})
	if err != nil {
		return err
	}
	return a.send(http.StatusOK, list)
}

// review answers the request for an admission webhook.
func (a answer) review() error {
	body, _, err := readBody(a.r, bodyMax)
	if err != nil {
		return err
	}
	if err := a.permitReview(body); err != nil {
		return err
	}
	if err := checkBody(body, contentJSON, bodyMax, nil); err != nil {
		return refused(err, "an AdmissionReview")
	}
	result, err := a.res.Review(a.r.Context(), body)
	if err != nil {
		return err
	}
	return writeJSON(a.w, contentJSON, http.StatusOK, result)
}
