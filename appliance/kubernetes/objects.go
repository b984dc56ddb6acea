package kubernetes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube"
	kubeoperator "skerry.dev/skerry/kube/operator"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Source returns the Secrets and ConfigMaps of a cluster, or nil if c is nil.
func Source(c *kube.Cluster) objects.Kubernetes {
	if c == nil {
		return nil
	}
	return kubeoperator.Source{Cluster: c}
}

// Registry returns the access to this registry for the objects of the Kubernetes cluster.
func (i *Integration) Registry() kubeoperator.Registry { return configTarget{i} }

// configTarget lets the objects of the Kubernetes cluster configure this registry.
type configTarget struct{ i *Integration }

var _ kubeoperator.Registry = configTarget{}

// Object implements [kubeoperator.Registry].
func (t configTarget) Object(k resource.Kind, name string) ([]byte, error) {
	r, err := t.i.Objects.Get(k, name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err == nil && k.Name == resource.PrunerKind { // the cluster would keep the mark of a default after a change
		var d resource.Document
		if d, err = resource.Decode(r.Doc); err == nil {
			r.Doc, _, err = d.Revise(nil, resource.Stamp{})
		}
	}
	return r.Doc, err
}

// Take implements [kubeoperator.Registry].
func (t configTarget) Take(ctx context.Context, doc []byte) (wrong string, err error) {
	d, err := resource.Decode(doc)
	if err != nil {
		return err.Error(), nil //nolint:nilerr // an invalid object is a result, not an error
	}
	if d.Kind.Name == resource.PrunerKind {
		would, err := t.i.Objects.Apply(ctx, doc, true)
		if err != nil || resource.Unsets(would.Changes) { // the object has only defaults, so no user has set it
			return "", err
		}
	}
	_, err = t.i.Objects.Apply(ctx, doc, false)
	return "", notStored(err)
}

// Follow implements [kubeoperator.Registry].
func (t configTarget) Follow(
	ctx context.Context, incoming []resource.Reference,
) (map[resource.Reference]resource.ReferenceStatus, error) {
	states, err := t.i.Objects.FollowReferences(ctx, incoming)
	return states, notStored(err)
}

// notStored marks the error of a change of the metadata for the operator. It returns nil for nil.
func notStored(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", kubeoperator.ErrNotStored, err)
}

// Note implements [kubeoperator.Registry].
func (t configTarget) Note(ctx context.Context, came resource.Kubernetes) error {
	next, err := json.Marshal(came)
	if err != nil {
		return fmt.Errorf("encode the state of the cluster's objects: %w", err)
	}
	have, err := objects.ClusterObjectsKind.Stored(t.i.Meta.DB, "", resource.SingleName)
	none := errors.Is(err, meta.ErrNotFound)
	empty := len(came.Kinds) == 0 && len(came.Hazards) == 0
	switch {
	case err != nil && !none:
		return err
	case empty && none, bytes.Equal(have.Doc, next):
		return nil
	case empty:
		return objects.ClusterObjectsKind.Delete(ctx, t.i.Meta, "", resource.SingleName)
	}
	return notStored(objects.ClusterObjectsKind.Put(ctx, t.i.Meta, "", resource.SingleName, came))
}

// Noted implements [kubeoperator.Registry].
func (t configTarget) Noted() (resource.Kubernetes, error) { return t.i.Objects.ClusterObjects() }

// Status implements [kubeoperator.Registry].
func (t configTarget) Status(k resource.Kind) ([]byte, error) {
	r, err := t.i.Objects.Get(k, resource.SingleName)
	if err != nil {
		return nil, err
	}
	return t.i.Objects.WithStatus(r, objects.View{})
}

// CA implements [kubeoperator.Registry].
func (t configTarget) CA() []byte { return t.i.CA() }
