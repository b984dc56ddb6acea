package apiserver

import (
	"fmt"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The kinds into which objects can be converted.
const (
	asTable       = "Table"
	asPartial     = "PartialObjectMetadata"
	asPartialList = "PartialObjectMetadataList"
)

// A responseFormat is the form in which a client wants objects.
type responseFormat struct {
	as       string // one of the kinds above; "" is the object itself
	version  string // of that kind
	protobuf bool
	include  metav1.IncludeObjectPolicy // what rows of tables have of the object
}

// negotiate returns the format that the client prefers, of those that the resource can have.
func (h *handler) negotiate(r *http.Request, res *Resource) (responseFormat, error) {
	offers := []mediaOffer{{mediaType: contentJSON}}
	if hasProtobuf(res) && !watches(r) { // protobuf has another framing for watches, and all clients accept JSON
		offers = append(offers, mediaOffer{mediaType: contentProtobuf})
	}
	for _, as := range []string{asTable, asPartial, asPartialList} {
		if as != asTable || res.Row != nil {
			offers = append(offers, mediaOffer{contentJSON, as, metav1.GroupName, "v1"},
				mediaOffer{contentJSON, as, metav1.GroupName, "v1beta1"})
		}
	}
	o, ok := choose(r, offers...)
	if !ok {
		return responseFormat{}, Refuse(http.StatusNotAcceptable, fmt.Sprintf(
			"no response has a media type of %q; accept application/json", strings.Join(r.Header.Values("Accept"), ", ")), 0)
	}
	return responseFormat{
		as: o.as, version: o.version, protobuf: o.mediaType == contentProtobuf,
		include: metav1.IncludeObjectPolicy(r.URL.Query().Get("includeObject")),
	}, nil
}

// hasProtobuf reports whether the objects of a resource can be encoded in protobuf.
func hasProtobuf(res *Resource) bool {
	if res.New == nil {
		return false
	}
	_, has := res.New().(interface{ Marshal() ([]byte, error) })
	return has
}

// convert returns an object or a list in the format that the client wants.
func (f responseFormat) convert(res *Resource, obj runtime.Object) (runtime.Object, error) {
	if _, is := obj.(*metav1.Status); is {
		return typed(res, obj), nil
	}
	switch f.as {
	case asTable:
		return f.table(res, obj)
	case asPartial, asPartialList:
		return f.partial(obj)
	}
	return typed(res, obj), nil
}

func (f responseFormat) typeMeta(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{Kind: kind, APIVersion: metav1.GroupName + "/" + f.version}
}

// partial returns the metadata of an object, or of each object in a list.
func (f responseFormat) partial(obj runtime.Object) (runtime.Object, error) {
	if !meta.IsListType(obj) {
		return f.partialObject(obj)
	}
	list := &metav1.PartialObjectMetadataList{TypeMeta: f.typeMeta(asPartialList), ListMeta: listMeta(obj)}
	list.Items = []metav1.PartialObjectMetadata{}
	err := meta.EachListItem(obj, func(item runtime.Object) error {
		one, err := f.partialObject(item)
		if err == nil {
			list.Items = append(list.Items, *one)
		}
		return err
	})
	return list, err
}

func (f responseFormat) partialObject(obj runtime.Object) (*metav1.PartialObjectMetadata, error) {
	m, err := meta.Accessor(obj)
	if err != nil {
		return nil, err
	}
	one := meta.AsPartialObjectMetadata(m)
	one.TypeMeta = f.typeMeta(asPartial)
	return one, nil
}

// listMeta returns the metadata of a list. It is empty for a single object, except for the version.
func listMeta(obj runtime.Object) metav1.ListMeta {
	if list, err := meta.ListAccessor(obj); err == nil {
		return metav1.ListMeta{
			ResourceVersion: list.GetResourceVersion(), Continue: list.GetContinue(),
			RemainingItemCount: list.GetRemainingItemCount(),
		}
	}
	if m, err := meta.Accessor(obj); err == nil {
		return metav1.ListMeta{ResourceVersion: m.GetResourceVersion()}
	}
	return metav1.ListMeta{}
}

// onlyRows reports whether a [Row] has all that the client wants.
func (f responseFormat) onlyRows() bool { return f.as == asTable && f.include != metav1.IncludeObject }

// cells returns the cells of an object or of a [Row].
func cells(res *Resource, obj runtime.Object) []any {
	if row, is := obj.(*Row); is {
		return row.Cells
	}
	return res.Row(obj)
}

// table returns a table with a row for each object.
func (f responseFormat) table(res *Resource, obj runtime.Object) (runtime.Object, error) {
	t := &metav1.Table{
		TypeMeta: f.typeMeta(asTable), ListMeta: listMeta(obj),
		ColumnDefinitions: res.Columns, Rows: []metav1.TableRow{},
	}
	add := func(item runtime.Object) error {
		row := metav1.TableRow{Cells: cells(res, item)}
		switch f.include {
		case metav1.IncludeNone:
		case metav1.IncludeObject:
			row.Object.Object = typed(res, item)
		case metav1.IncludeMetadata, "":
			one, err := f.partialObject(item)
			if err != nil {
				return err
			}
			row.Object.Object = one
		}
		t.Rows = append(t.Rows, row)
		return nil
	}
	if meta.IsListType(obj) {
		return t, meta.EachListItem(obj, add)
	}
	return t, add(obj)
}
