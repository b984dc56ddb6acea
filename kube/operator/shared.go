package operator

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

const (
	openshiftOperator = "cluster-image-registry-operator" // the Deployment of OpenShift's registry operator
	guardPolicy       = "openshift.skerry.dev"            // the admission policy of packaging/openshift/guard.yaml
)

// errContested means that this pod replaces OpenShift's registry, but OpenShift's operator still manages that registry.
const errContested notManagedError = "OpenShift's operator runs, and the Config is not Unmanaged, so Skerry ignores " +
	"the Config; set spec.managementState to Unmanaged, and apply your manifests again"

// checkShared reports whether this registry shares the Config with OpenShift's operator (ADR 181). It returns a
// [notManagedError] if the Config is only for that operator. config may be nil.
//
//	OpenShift's operator   this pod replaces its registry   Config      the Config is for
//	absent or stopped      yes or no                        any         this registry
//	runs                   no                               any         that operator
//	runs                   yes                              Unmanaged   both
//	runs                   yes                              other       that operator, and the status warns
//
// Unmanaged alone is not enough, because administrators also set it to tune OpenShift's own registry by hand.
//
// With a shared Config, each object has one writer. This registry writes its StatefulSet, the routes, its annotations,
// spec.replicas and ownCondition. OpenShift's operator creates the Config and the ImagePruner. It writes all other
// status, the ClusterOperator, the pruner's CronJob, spec.observedConfig, node-ca and the ConfigMaps with certificates.
func (o *Operator) checkShared(ctx context.Context, config *unstructured.Unstructured) (bool, error) {
	other, err := o.get(ctx, deployments(), resource.SecretNamespace, openshiftOperator)
	if err != nil || other == nil {
		return false, err
	}
	if replicas, _, _ := unstructured.NestedInt64(other.Object, "spec", "replicas"); replicas == 0 {
		return false, nil
	}
	switch replaces, err := o.replacesRegistry(ctx); {
	case err != nil:
		return false, err
	case !replaces:
		return false, notManagedError(fmt.Sprintf("they are for OpenShift's own registry while deployment %s/%s runs",
			resource.SecretNamespace, openshiftOperator))
	case config == nil, config.GetDeletionTimestamp() != nil, stateAt(config, "spec") != resource.Unmanaged:
		return false, errContested
	}
	return true, nil
}

// replacesRegistry reports whether this pod belongs to the StatefulSet of packaging/openshift.
func (o *Operator) replacesRegistry(ctx context.Context) (bool, error) {
	if o.cfg.Cluster.Pod().Namespace != resource.SecretNamespace {
		return false, nil
	}
	set, err := o.ownSet(ctx)
	if err != nil || set == nil {
		return false, err
	}
	return set.replacesRegistry(), nil
}

// replacesRegistry reports whether this is the StatefulSet of packaging/openshift.
func (s *statefulSet) replacesRegistry() bool {
	return s.Metadata.Namespace == resource.SecretNamespace && s.Metadata.Name == operatorName
}

// stateAt returns the field managementState below a path of a Config.
func stateAt(config *unstructured.Unstructured, path ...string) resource.State {
	state, _, _ := unstructured.NestedString(config.Object, append(path, "managementState")...)
	return resource.State(state)
}

// ownCopy returns an object of the cluster as the registry must store it.
//
// The state of a shared Config is meant for OpenShift's operator, so the copy is always Managed. That also holds if the
// Config has become Removed since checkShared, because the registry would then delete its own volumes.
func (o *Operator) ownCopy(ctx context.Context, object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if !o.shared || object.GetKind() != resource.ConfigKind {
		return object, nil
	}
	config := object.DeepCopy()
	if err := unstructured.SetNestedField(config.Object, string(resource.Managed), "spec", "managementState"); err != nil {
		return nil, err
	}
	return config, o.copyProfile(ctx, config)
}

// hazards returns the ways in which OpenShift's running operator can damage this registry, each with its remedy. A
// check that fails is a hazard, too (I15). config may be nil.
func (o *Operator) hazards(ctx context.Context, config *unstructured.Unstructured) (all []string) {
	if config != nil && stateAt(config, "spec", "storage") == resource.Managed {
		all = append(all, "spec.storage.managementState is Managed, so OpenShift's operator can delete the old volume, "+
			"or the bucket with Skerry's blobs; set it to Unmanaged")
	}
	gap, err := o.cfg.Cluster.PolicyGap(ctx, guardPolicy)
	if gap != "" {
		all = append(all, gap+"; apply packaging/openshift again")
	}
	if o.migration.SelectsBoth() {
		all = append(all, "the Deployment image-registry exists, and the Service selects both registries; "+
			"skerry status shows how to choose one")
	}
	if apierrors.IsForbidden(err) {
		all = append(all, fmt.Sprintf("cannot %v; apply packaging/openshift again", err))
	} else if err != nil {
		all = append(all, "cannot check the admission policy: "+failure(err))
	}
	return all
}
