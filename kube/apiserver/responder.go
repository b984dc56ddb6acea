package apiserver

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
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

// A responder answers one request about the objects of a resource.
type responder struct {
	*handler
	w      http.ResponseWriter
	r      *http.Request
	res    *Resource
	format responseFormat
}

// compressMin is the size from which answers are compressed, as in Kubernetes. Lists of images reach it soon.
const compressMin = 128 << 10

// send writes an object in the format that the client wants.
func (r responder) send(code int, obj runtime.Object) error {
	obj, err := r.format.convert(r.res, obj)
	if err != nil {
		return err
	}
	encoder, contentType := r.codec.json, contentJSON
	if r.format.protobuf {
		encoder = r.codec.protobuf
		contentType = contentProtobuf
	}
	var body bytes.Buffer
	if err := encoder.Encode(obj, &body); err != nil {
		return err
	}

	out := r.begin(code, contentType, body.Len() >= compressMin)
	_, _ = body.WriteTo(out) // fails if the client has gone
	_ = out.Close()
	return nil
}

// begin sends the header, and returns the writer of the body. It compresses a large body if the client accepts that.
func (r responder) begin(code int, contentType string, large bool) io.WriteCloser {
	r.w.Header().Set("Content-Type", contentType)
	if !large || !acceptsGzip(r.r) {
		r.w.WriteHeader(code)
		return plainBody{r.w}
	}

	r.w.Header().Set("Content-Encoding", "gzip")
	r.w.WriteHeader(code)
	return gzip.NewWriter(r.w)
}

type plainBody struct{ io.Writer }

// Close implements [io.Closer].
func (plainBody) Close() error { return nil }

func (r responder) get(k Key) error {
	get := r.res.Get
	if r.format.onlyRows() && r.res.GetRow != nil {
		get = r.res.GetRow
	}
	obj, err := get(r.r.Context(), k)
	if err != nil {
		return err
	}
	return r.send(http.StatusOK, obj)
}

// kind returns the kind of the objects that the resource accepts.
func (r responder) kind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: r.res.Group, Version: r.res.Version, Kind: r.res.Kind}
}

// bytesMax returns the size of the largest object that the resource accepts.
func (r responder) bytesMax() int {
	if r.res.Namespaced {
		return bodyMax
	}
	return smallBodyMax
}

// read returns the object in the body of a request. It belongs into the namespace.
func (r responder) read(body []byte, mediaType string, k Key) (runtime.Object, metav1.Object, error) {
	if err := checkBody(body, mediaType, r.bytesMax(), r.res.New()); err != nil {
		return nil, nil, refused(err, "a valid "+r.res.Kind)
	}
	return r.parse(body, mediaType, k)
}

// parse reads an object that is within the limits, and reports unknown fields as the client wants it.
func (r responder) parse(body []byte, mediaType string, k Key) (runtime.Object, metav1.Object, error) {
	obj, warnings, err := r.codec.decode(body, mediaType, r.kind(), r.res.New())
	if err != nil {
		return nil, nil, err
	}
	if err := r.handleUnknownFields(warnings); err != nil {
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

// handleUnknownFields does with the unknown fields of a body what the client wants: to refuse the body, to warn or to
// ignore them.
func (r responder) handleUnknownFields(problems []error) error {
	switch validation := r.r.URL.Query().Get("fieldValidation"); validation {
	case metav1.FieldValidationIgnore:
	case metav1.FieldValidationStrict:
		if len(problems) > 0 {
			return apierrors.NewBadRequest("strict decoding error: " + errors.Join(problems...).Error())
		}
	case metav1.FieldValidationWarn, "":
		for _, p := range problems {
			if header, err := net.NewWarningHeader(299, "-", fmt.Sprintf("%.*s", warningMax, p)); err == nil {
				r.w.Header().Add("Warning", header)
			}
		}
	default:
		return apierrors.NewBadRequest(fmt.Sprintf("fieldValidation is %q; it can be Ignore, Warn or Strict", validation))
	}
	return nil
}

func (r responder) create(namespace string) error {
	o, err := writeOptions(r.r)
	if err != nil {
		return err
	}
	body, mediaType, err := readBody(r.r, r.bytesMax())
	if denied := r.permit(VerbCreate, Key{namespace, nameIn(body, mediaType)}); denied != nil || err != nil {
		return cmp.Or(denied, err)
	}
	obj, m, err := r.read(body, mediaType, Key{Namespace: namespace})
	if err != nil {
		return err
	}
	if m.GetName() == "" && m.GetGenerateName() != "" {
		m.SetName(m.GetGenerateName() + rand.String(5))
	}
	outcome.Of(r.r.Context()).Object = path.Join(strings.ToLower(r.res.Kind), namespace, m.GetName())
	if obj, err = r.res.Create(r.r.Context(), namespace, obj, o); err != nil {
		return err
	}
	return r.send(http.StatusCreated, obj)
}

// update replaces an object, or creates it if the client does not expect a version of it.
func (r responder) update(k Key) error {
	if err := r.permit(VerbUpdate, k); err != nil {
		return err
	}
	body, mediaType, err := readBody(r.r, r.bytesMax())
	if err != nil {
		return err
	}
	obj, m, err := r.read(body, mediaType, k)
	if err != nil {
		return err
	}
	wanted := WriteOptions{ResourceVersion: m.GetResourceVersion(), UID: m.GetUID()}
	return r.store(k, func(old runtime.Object) (runtime.Object, error) {
		if old == nil && wanted != (WriteOptions{}) {
			return nil, apierrors.NewNotFound(r.res.GroupResource(), k.Name)
		}
		return r.prepareReplacement(old, obj.DeepCopyObject(), wanted)
	})
}

// prepareReplacement returns an object that may take the place of old, which can be nil.
func (r responder) prepareReplacement(old, obj runtime.Object, wanted WriteOptions) (runtime.Object, error) {
	if old == nil {
		return obj, nil
	}
	before, err := meta.Accessor(old)
	if err != nil {
		return nil, err
	}
	if err := wanted.Check(r.res.GroupResource(), before); err != nil {
		return nil, err
	}
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, err
	}
	m.SetUID(before.GetUID())
	m.SetCreationTimestamp(before.GetCreationTimestamp())
	return r.updateManagedFields(old, obj)
}

// store changes an object, and answers with the result.
func (r responder) store(k Key, change func(old runtime.Object) (runtime.Object, error)) error {
	o, err := writeOptions(r.r)
	if err != nil {
		return err
	}
	obj, created, err := r.res.Update(r.r.Context(), k, change, o)
	if err != nil {
		return err
	}
	if created {
		return r.send(http.StatusCreated, obj)
	}
	return r.send(http.StatusOK, obj)
}

// deleteOptions reads the body and the query of a delete.
func (r responder) deleteOptions() (WriteOptions, error) {
	o, err := writeOptions(r.r)
	if err != nil {
		return o, err
	}
	body, mediaType, err := readBody(r.r, smallBodyMax)
	if err != nil || len(body) == 0 {
		return o, err
	}
	if err := checkBody(body, mediaType, smallBodyMax, new(metav1.DeleteOptions)); err != nil {
		return o, refused(err, "a valid DeleteOptions")
	}
	kind := schema.GroupVersionKind{Group: r.res.Group, Version: r.res.Version, Kind: "DeleteOptions"}
	obj, _, err := r.codec.decode(body, mediaType, kind, new(metav1.DeleteOptions))
	if err != nil {
		return o, err
	}
	options := obj.(*metav1.DeleteOptions) //nolint:forcetypeassert // decode has checked it
	o.DryRun = o.DryRun || len(options.DryRun) > 0
	outcome.Of(r.r.Context()).DryRun = o.DryRun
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

func (r responder) delete(k Key) error {
	if err := r.permit(VerbDelete, k); err != nil {
		return err
	}
	o, err := r.deleteOptions()
	if err != nil {
		return err
	}
	obj, err := r.res.Delete(r.r.Context(), k, o)
	if err != nil {
		return err
	}
	return r.send(http.StatusOK, obj)
}

// deleteAll deletes the objects that match the query, and answers with them.
func (r responder) deleteAll(namespace string) error {
	o, err := r.deleteOptions()
	if err != nil {
		return err
	}
	which, _, namespace, err := listOptions(r.r.URL.Query(), namespace)
	if err != nil {
		return err
	}
	list, err := r.res.List(r.r.Context(), namespace, which)
	if err != nil {
		return err
	}
	err = meta.EachListItem(list, func(item runtime.Object) error {
		m, err := meta.Accessor(item)
		if err != nil {
			return err
		}
		_, err = r.res.Delete(r.r.Context(), Key{m.GetNamespace(), m.GetName()}, o)
		if apierrors.IsNotFound(err) {
			return nil // another client was faster
		}
		return err
	})
	if err != nil {
		return err
	}
	return r.send(http.StatusOK, list)
}

// review answers the request for an admission webhook.
func (r responder) review() error {
	body, _, err := readBody(r.r, bodyMax)
	if err != nil {
		return err
	}
	if err := r.permitReview(body); err != nil {
		return err
	}
	if err := checkBody(body, contentJSON, bodyMax, nil); err != nil {
		return refused(err, "an AdmissionReview")
	}
	result, err := r.res.Review(r.r.Context(), body)
	if err != nil {
		return err
	}
	return writeJSON(r.w, contentJSON, http.StatusOK, result)
}
