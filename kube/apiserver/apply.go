package apiserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/patch"
)

// newMerger returns what knows how to merge the lists in the objects of a group version. Without schemas, an apply
// replaces whole lists.
func newMerger(schemas []byte) (managedfields.TypeConverter, error) {
	if schemas == nil {
		return managedfields.NewDeducedTypeConverter(), nil
	}
	all := map[string]*spec.Schema{}
	if err := json.Unmarshal(schemas, &all); err != nil {
		return nil, fmt.Errorf("read schemas: %w", err)
	}
	return managedfields.NewTypeConverter(all, false)
}

// fieldManager returns the manager that knows which client owns which fields of an object.
func (r responder) fieldManager() (*managedfields.FieldManager, error) {
	s, kind := r.codec.scheme, r.kind()
	merger, err := r.mergers[kind.GroupVersion()]()
	if err != nil {
		return nil, err
	}
	return managedfields.NewDefaultFieldManager(merger, s, s, s, kind, kind.GroupVersion(), "", nil)
}

// apply merges the fields in the body into an object, and creates the object if there is none. Fields that the client
// has applied before and that are missing now are removed (server-side apply).
func (r responder) apply(k Key, body []byte) error {
	q := r.r.URL.Query()
	manager, force := q.Get("fieldManager"), false
	if manager == "" {
		return apierrors.NewBadRequest("fieldManager is missing; name the program that applies the object")
	}
	if s := q.Get("force"); s != "" {
		var err error
		if force, err = strconv.ParseBool(s); err != nil {
			return apierrors.NewBadRequest(fmt.Sprintf("force is %q; it can be true or false", s))
		}
	}
	if err := checkBody(body, contentYAML, bodyMax, nil); err != nil {
		return refused(err, "YAML")
	}
	text, err := yaml.YAMLToJSON(plain.JSONForYAML(body))
	if err == nil {
		err = patch.Check(text)
	}
	if err != nil {
		return refused(err, "YAML")
	}
	if _, _, err := r.parse(text, contentJSON, k); err != nil { // checks the names and the fields
		return err
	}
	applied := new(unstructured.Unstructured)
	if err := json.Unmarshal(text, applied); err != nil {
		return apierrors.NewBadRequest(fmt.Sprintf("the body is not an object: %v", err))
	}
	fields, err := r.fieldManager()
	if err != nil {
		return err
	}
	return r.store(k, func(old runtime.Object) (runtime.Object, error) {
		live := old
		if live == nil {
			live = r.res.New()
			m, err := meta.Accessor(live)
			if err != nil {
				return nil, err
			}
			m.SetNamespace(k.Namespace)
			m.SetName(k.Name)
		}
		obj, err := fields.Apply(typed(r.res, live), applied, manager, force)
		if err != nil && !errors.As(err, new(apierrors.APIStatus)) { // for example a field that the schema does not have
			err = apierrors.NewBadRequest(err.Error())
		}
		return obj, err
	})
}

// updateManagedFields records in a changed object which fields the client owns now. That is needed only if a client has
// used a server-side apply before.
func (r responder) updateManagedFields(old, obj runtime.Object) (runtime.Object, error) {
	before, err := meta.Accessor(old)
	if err != nil || len(before.GetManagedFields()) == 0 {
		return obj, err
	}
	fields, err := r.fieldManager()
	if err != nil {
		return nil, err
	}
	o, err := writeOptions(r.r)
	if err != nil {
		return nil, err
	}
	return fields.UpdateNoErrors(typed(r.res, old), typed(r.res, obj), o.FieldManager), nil
}
