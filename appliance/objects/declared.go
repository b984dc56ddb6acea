package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Unchanged reports whether the object exists, and an apply of d would not change it. It is much cheaper than a dry
// run. The caller must not use d afterwards.
func (o *Objects) Unchanged(d resource.Document) (bool, error) {
	old, err := o.stored(d.Kind, d.Name)
	if errors.Is(err, meta.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	_, changes, err := o.revise(d, old.Doc)
	if err != nil {
		return false, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	return len(changes) == 0, nil
}

// Has reports whether an object exists. An untouched default does not count.
func (o *Objects) Has(k resource.Kind, name string) (bool, error) {
	r, err := o.stored(k, name)
	if errors.Is(err, meta.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	untouched, err := o.untouched(k, r)
	return !untouched, err
}

// untouched reports whether a stored object is the default of its kind.
func (o *Objects) untouched(k resource.Kind, r meta.Resource) (bool, error) {
	if !k.Single() {
		return false, nil
	}
	if k.Name == resource.PrunerKind {
		_, unset, err := resource.UnsetPruner(r.Doc)
		return unset, err
	}
	doc, err := k.Default(o.Ephemeral())
	if err != nil {
		return false, err
	}
	d, err := resource.Decode(doc)
	if err != nil {
		return false, err
	}
	_, changes, err := o.revise(d, r.Doc)
	return len(changes) == 0, err
}

// OwnedByCluster returns a sentence if a Kubernetes cluster owns an object, so that users cannot change it, or cannot
// delete it. Otherwise it returns "".
func (o *Objects) OwnedByCluster(ctx context.Context, k resource.Kind, name string, deleting bool) (string, error) {
	verb := verbEdit
	if deleting {
		verb = verbDelete
	}
	err := o.checkOurs(ctx, verb, k, name)
	if errors.Is(err, api.ErrConflict) {
		return strings.TrimPrefix(err.Error(), api.ErrConflict.Error()+": "), nil
	}
	return "", err
}

// Export returns the objects of a kind as [resource.Export] does. It omits untouched defaults, and the objects of a
// Kubernetes cluster.
func (o *Objects) Export(k resource.Kind, reveal bool) (docs [][]byte, err error) {
	there, err := o.ClusterObjects()
	if err != nil || !k.Referable() && there.Owns(k.Name) {
		return nil, err
	}
	all, err := o.list(k)
	if err != nil {
		return nil, err
	}
	for _, r := range slices.DeleteFunc(all, func(r meta.Resource) bool { return r.Version == 0 }) {
		origin, originErr := resource.OriginOf(r.Doc)
		untouched, defaultErr := o.untouched(k, r)
		doc, err := resource.Export(r.Doc, reveal)
		if err = errors.Join(originErr, defaultErr, err); err != nil {
			return nil, fmt.Errorf("%s/%s: %w", k.Short, k.FullName(r.Namespace, r.Name), err)
		}
		if !untouched && !origin.Copied() {
			docs = append(docs, doc)
		}
	}
	return docs, nil
}
