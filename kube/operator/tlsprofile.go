package operator

import (
	"context"
	"fmt"

	configv1 "github.com/openshift/api/config/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/resource"
)

// observeProfile compares the TLS profile of an OpenShift cluster with the profile in its Config. Without an APIServer
// object, or without the right to read it, the Config keeps its profile.
func (o *Operator) observeProfile(ctx context.Context, s *observedState, config *unstructured.Unstructured) error {
	const problem = "the TLS profile of apiservers.config.openshift.io/cluster is not applied: %v"
	if !s.openshift {
		return nil
	}
	found, err := o.get(ctx, ofOpenShift("apiservers", "APIServer"), "", resource.SingleName)
	if apierrors.IsForbidden(err) {
		s.wrong = append(s.wrong, fmt.Sprintf(problem, "Skerry may not read it: apply packaging/kubernetes/operator.yaml"))
		return nil
	}
	if err != nil || found == nil {
		return err
	}
	var server struct {
		Spec struct {
			Profile *configv1.TLSSecurityProfile `json:"tlsSecurityProfile"`
		} `json:"spec"`
	}
	if err := read(found, &server); err != nil {
		return err
	}
	want, err := resource.ClusterTLSProfile(server.Spec.Profile)
	if err != nil {
		s.wrong = append(s.wrong, fmt.Sprintf(problem, err))
		return nil
	}
	var c struct {
		Spec struct {
			Observed runtime.RawExtension `json:"observedConfig"`
		} `json:"spec"`
	}
	if err := read(config, &c); err != nil {
		return err
	}
	if have, _ := resource.ObservedTLSProfile(c.Spec.Observed.Raw); !have.Equal(want) { // also replaces an invalid one
		s.profile = &want
	}
	return nil
}
