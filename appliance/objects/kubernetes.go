package objects

import (
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

// ClusterObjectsKind is the kind in the metadata for the result of [Objects.ClusterObjects]. The leader stores it there
// for all nodes.
const ClusterObjectsKind record.Kind[resource.Kubernetes] = "Kubernetes"

// ClusterLimitsKind is the kind in the metadata for LimitRange objects of the Kubernetes cluster that limit images. The
// leader stores them there, so that they stay in force while the cluster is away.
const ClusterLimitsKind record.Kind[record.Text] = "KubernetesLimitRange"

// ClusterObjects describes the objects of the Kubernetes cluster that configure the registry. The result is zero if the
// registry has its own objects.
func (o *Objects) ClusterObjects() (k resource.Kubernetes, err error) {
	if !o.Kubernetes { // the metadata may still have a result of earlier
		return k, nil
	}
	if err := ClusterObjectsKind.Load(o.Meta.DB, "", resource.SingleName, &k); err != nil {
		return k, fmt.Errorf("read the objects of the Kubernetes cluster: %w", err)
	}
	return k, nil
}

// oursToChange returns [api.ErrConflict] if the object is one of the Kubernetes cluster. A change here would be
// overwritten from there.
func (o *Objects) oursToChange(kind, name string) error {
	there, err := o.ClusterObjects()
	k, known := resource.KindOf(kind)
	if err != nil || !known || !there.Owns(kind) {
		return err
	}
	return fmt.Errorf("%w: %s/%s is an object of the Kubernetes cluster at %s; change it there, for example with %s",
		api.ErrConflict, k.Short, name, there.Server, k.Edit(name))
}
