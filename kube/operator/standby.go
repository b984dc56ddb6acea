package operator

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// In standby, the Config, the routes and all status belong to OpenShift's integrated registry (ADR 220).

// standBy adds what the operator must do in standby. The pods get the settings of the Config now, so that the switch
// restarts none of them. It ignores spec.replicas, which belongs to the integrated registry until the switch.
func (s observedState) standBy(w *desiredState) {
	w.trust, w.follow = nil, nil
	w.came.Internal = service{name: operatorName, port: 5000}.address(s.set.Metadata.Namespace) // as in the streams
	if s.set.replicas() > 0 {
		s.addWorkload(w, s.set.replicas())
	}
}

// removeCondition removes ownCondition, which remains after a return to the integrated registry.
func (o *Operator) removeCondition(ctx context.Context, config *unstructured.Unstructured) error {
	if ownConditionOf(config) == nil {
		return nil
	}
	status, _, _ := unstructured.NestedMap(config.Object, "status")
	all, _ := status["conditions"].([]any)
	status["conditions"] = slices.DeleteFunc(all, isOwnCondition)
	_, err := o.replaceStatus(ctx, config, status)
	return err
}
