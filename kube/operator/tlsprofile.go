package operator

import (
	"context"

	configv1 "github.com/openshift/api/config/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/resource"
)

// observeProfile compares the TLS profile of an OpenShift cluster with the profile in its Config. If the cluster's
// profile is unknown, or the Config is shared, the Config keeps its profile.
func (o *Operator) observeProfile(ctx context.Context, s *observedState, config *unstructured.Unstructured) error {
	want, wrong, err := o.clusterProfile(ctx)
	if wrong != "" {
		s.wrong = append(s.wrong, "the TLS profile of apiservers.config.openshift.io/cluster is not applied: "+wrong)
	}
	if err != nil || want == nil || s.shared {
		return err
	}
	var c struct {
		Spec struct {
			Observed runtime.RawExtension `json:"observedConfig"`
		} `json:"spec"`
	}
	if err := read(config, &c); err != nil {
		return err
	}
	if have, _ := resource.ObservedTLSProfile(c.Spec.Observed.Raw); !have.Equal(*want) { // also replaces an invalid one
		s.profile = want
	}
	return nil
}

// copyProfile puts the cluster's TLS profile into the copy of a shared Config, because older versions of OpenShift's
// operator do not write it. If the profile cannot be read, the previous one remains in force.
func (o *Operator) copyProfile(ctx context.Context, config *unstructured.Unstructured) error {
	spec, _ := config.Object["spec"].(map[string]any)
	switch want, wrong, err := o.clusterProfile(ctx); {
	case err != nil:
		return err
	case want != nil:
		spec["observedConfig"] = map[string]any{"servingInfo": want}
	case wrong != "":
		previous, err := o.inForce()
		if err != nil {
			return err
		}
		if len(previous.ObservedConfig.Raw) > 0 {
			spec["observedConfig"] = previous.ObservedConfig
		}
	}
	return nil
}

// clusterProfile returns the TLS profile of an OpenShift cluster, or why it cannot be used. It returns neither if the
// cluster has no APIServer object.
func (o *Operator) clusterProfile(ctx context.Context) (_ *resource.TLSProfile, wrong string, err error) {
	if !o.cfg.Cluster.Serves(configGroup) {
		return nil, "", nil
	}
	found, err := o.get(ctx, ofOpenShift("apiservers", "APIServer"), "", resource.SingleName)
	if apierrors.IsForbidden(err) {
		return nil, "Skerry may not read it: apply packaging/kubernetes/operator.yaml", nil
	}
	if err != nil || found == nil {
		return nil, "", err
	}
	var server struct {
		Spec struct {
			Profile *configv1.TLSSecurityProfile `json:"tlsSecurityProfile"`
		} `json:"spec"`
	}
	if err := read(found, &server); err != nil {
		return nil, "", err
	}
	profile, invalid := resource.ClusterTLSProfile(server.Spec.Profile)
	if invalid != nil {
		return nil, invalid.Error(), nil
	}
	return &profile, "", nil
}
