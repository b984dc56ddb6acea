package objects

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// searches returns the Secrets and ConfigMaps to look for in the Kubernetes cluster: those that a stored object names,
// and incoming. A registry beside the cluster looks for none, unless the cluster's objects configure it.
func (o *Objects) searches(incoming ...resource.Reference) (all []resource.Search, err error) {
	there, err := o.ClusterObjects()
	if err != nil || o.Kubernetes == nil {
		return nil, err
	}
	if !o.Kubernetes.InPod() && !there.Owns(resource.ConfigKind) && len(incoming) == 0 {
		return nil, nil
	}
	seen := map[resource.Reference]bool{}
	add := func(named []resource.Reference, byCluster bool) {
		for _, r := range named {
			if !seen[r] { // the kinds of the cluster come first
				seen[r] = true
				all = append(all, resource.Search{Reference: r, ByCluster: byCluster})
			}
		}
	}
	add(incoming, true)
	for _, k := range resource.Kinds() {
		named, err := o.namedBy(k)
		if err != nil {
			return nil, err
		}
		add(named, there.Owns(k.Name))
	}
	return all, nil
}

// searchesFor returns those of [Objects.searches] that are about the given objects.
func (o *Objects) searchesFor(wanted ...resource.Reference) ([]resource.Search, error) {
	all, err := o.searches()
	return slices.DeleteFunc(all, func(q resource.Search) bool { return !slices.Contains(wanted, q.Reference) }), err
}

// namedBy returns the references of all objects of a kind.
func (o *Objects) namedBy(k resource.Kind) (all []resource.Reference, err error) {
	if !k.Refers() {
		return nil, nil
	}
	stored, err := o.list(k)
	if err != nil {
		return nil, err
	}
	for _, object := range stored {
		named, err := k.References(object.Doc)
		if err != nil {
			return nil, err
		}
		all = append(all, named...)
	}
	return all, nil
}

// A referencedObject is the stored object for a reference. It is zero if there is none.
type referencedObject struct {
	meta.Resource
	resource.Origin
}

func (o *Objects) target(r resource.Reference) (t referencedObject, err error) {
	k, _ := resource.KindOf(r.Kind)
	t.Resource, err = o.stored(k, r.Name)
	if errors.Is(err, meta.ErrNotFound) {
		return referencedObject{}, nil
	}
	if err == nil {
		t.Origin, err = resource.OriginOf(t.Doc)
	}
	return t, err
}

// References returns the state of the Secrets and ConfigMaps that are in use, and the registry's namespace in the
// Kubernetes cluster. Both are empty if the registry reads no such objects from a cluster.
func (o *Objects) References() (all []resource.ReferenceStatus, namespace string, err error) {
	searches, err := o.searches()
	if err != nil || len(searches) == 0 {
		return nil, "", err
	}
	last, err := o.lastReadings()
	if err != nil {
		return nil, "", err
	}
	for _, q := range searches {
		s, err := o.referenceStatus(q.Reference, last[q.String()])
		if err != nil {
			return nil, "", err
		}
		if s.State != resource.ReferenceMissing || !q.Optional() {
			all = append(all, s)
		}
	}
	return all, o.Kubernetes.Home(), nil
}

// referenceStatus combines the stored object with the last lookup in the cluster.
func (o *Objects) referenceStatus(r resource.Reference, last lookupResult) (resource.ReferenceStatus, error) {
	have, err := o.target(r)
	s := resource.ReferenceStatus{Object: r.String(), Origin: have.Origin}
	switch {
	case err != nil:
		return s, err
	case last.Problem != "":
		s.State, s.Problem = resource.ReferenceUnreadable, last.Problem
	case have.Doc == nil:
		k, _ := resource.KindOf(r.Kind)
		s.State = resource.ReferenceMissing
		s.Problem = fmt.Sprintf("there is no %s %s; create it with skerry %s create, or with kubectl --namespace %s",
			r.Kind, r.Name, k.Short, cmp.Or(last.Namespace, o.Kubernetes.Home()))
	case !have.Copied():
		s.State = resource.ReferenceOwn
	case last.Orphan == have.Version:
		s.State = resource.ReferenceDeleted
		s.Problem = fmt.Sprintf("there is no %s %s any more; create it again, or remove the copy with %s",
			r.Kind, have.From, plain.Command("skerry", "delete", r.String()))
	default:
		s.State = resource.ReferenceFollowed
	}
	return s, nil
}
