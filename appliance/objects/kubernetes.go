package objects

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

// Kubernetes reads the Secrets and ConfigMaps of a Kubernetes cluster. It must be safe for concurrent use.
type Kubernetes interface {
	// Home returns the registry's namespace.
	Home() string
	// InPod reports whether the registry runs in the cluster.
	InPod() bool
	// Find looks for an object.
	Find(ctx context.Context, q resource.Search) resource.Found
}

// ClusterObjectsKind is the kind in the metadata for the result of [Objects.ClusterObjects]. The leader stores it there
// for all nodes.
const ClusterObjectsKind record.Kind[resource.Kubernetes] = "Kubernetes"

// ClusterLimitsKind is the kind in the metadata for LimitRange objects of the Kubernetes cluster that limit images. The
// leader stores them there, so that they stay in force while the cluster is away.
const ClusterLimitsKind record.Kind[record.Text] = "KubernetesLimitRange"

// ClusterObjects describes the objects of the Kubernetes cluster that configure the registry. The result is zero if the
// registry has its own objects.
func (o *Objects) ClusterObjects() (k resource.Kubernetes, err error) {
	if o.Kubernetes == nil { // the metadata may still have a result of earlier
		return k, nil
	}
	if err := ClusterObjectsKind.Load(o.Meta.DB, "", resource.SingleName, &k); err != nil {
		return k, fmt.Errorf("read the objects of the Kubernetes cluster: %w", err)
	}
	return k, nil
}

// These are the ways to change an object, as kubectl calls them.
const (
	verbEdit   = "edit"
	verbDelete = "delete"
)

// checkOurs returns [api.ErrConflict] if the object is one of the Kubernetes cluster. A change here would be
// overwritten from there.
func (o *Objects) checkOurs(ctx context.Context, verb string, k resource.Kind, name string) error {
	if k.Referable() {
		return o.checkNotFollowed(ctx, verb, k, name)
	}
	there, err := o.ClusterObjects()
	if err != nil || !there.Owns(k.Name) {
		return err
	}
	return fmt.Errorf("%w: %s/%s is an object of the Kubernetes cluster at %s; change it there, for example with %s",
		api.ErrConflict, k.Short, name, there.Server, k.Kubectl(verbEdit, resource.Place{Name: name}))
}

// checkNotFollowed is checkOurs for a Secret or a ConfigMap. It asks the cluster, because users expect that a change
// there counts at once. If the cluster cannot be read, a copy can still be deleted, so that there is a way forward.
func (o *Objects) checkNotFollowed(ctx context.Context, verb string, k resource.Kind, name string) error {
	r := resource.Reference{Kind: k.Name, Name: name}
	searches, err := o.searchesFor(r)
	if err != nil || len(searches) == 0 {
		return err
	}
	switch have, found, err := o.compare(ctx, searches[0], time.Now().Add(requestReadMax)); {
	case err != nil:
		return err
	case found.Doc != nil && verb == verbDelete:
		return fmt.Errorf("%w: %s is an object of the Kubernetes cluster, and would be copied again; first run %s",
			api.ErrConflict, r, k.Kubectl(verb, found.At))
	case found.Doc != nil:
		return fmt.Errorf("%w: %s is an object of the Kubernetes cluster; change it there, for example with %s",
			api.ErrConflict, r, k.Kubectl(verb, found.At))
	case found.Problem != "" && have.Copied() && verb == verbEdit:
		return fmt.Errorf("%w: %s is a copy of %s of the Kubernetes cluster, and %s. To replace it anyway, first run %s",
			api.ErrConflict, r, have.From, found.Problem, plain.Command("skerry", "delete", r.String()))
	}
	return nil
}

// withNamesake adds a warning to the result of an apply if nothing names the Secret or ConfigMap yet, and the
// registry's namespace has one with its name.
func (o *Objects) withNamesake(ctx context.Context, applied api.Applied, r resource.Reference) (api.Applied, error) {
	all, err := o.searches()
	named := slices.ContainsFunc(all, func(q resource.Search) bool { return q.Reference == r })
	if err != nil || len(all) == 0 || named {
		return applied, err
	}
	_, found, err := o.compare(ctx, resource.Search{Reference: r}, time.Now().Add(requestReadMax))
	if found.Doc != nil {
		applied.Namesake = found.At.String()
		applied.Warnings = append(applied.Warnings,
			applied.Namesake+" of the Kubernetes cluster replaces it as soon as an object names it")
	}
	return applied, err
}
