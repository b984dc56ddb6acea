package operator

import (
	"context"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

// ownCondition is the only status that the registry writes into a shared Config. OpenShift's operator copies each
// condition whose type ends with Available, Progressing or Degraded into the ClusterOperator, without any delay. The
// condition also turns on the admission policy guardPolicy.
const ownCondition = "SkerryDegraded"

// staleRemedy is in the message while ownCondition is True. OpenShift's operator never removes the condition, so it
// would block the updates of a cluster that no longer has Skerry or its manual.
const staleRemedy = "If Skerry is uninstalled, remove this condition: " +
	"oc patch configs.imageregistry.operator.openshift.io cluster --subresource status --type merge " +
	`-p '{"status": {"conditions": null}}'`

// A health is everything that ownCondition reports.
type health struct {
	conditions []resource.Condition // of the registry's copies of the Config and the ImagePruner
	hazards    []string
}

// health returns the health as this node sees it.
func (o *Operator) health(hazards []string) (health, error) {
	_, config, err := o.ownStatus(resource.ConfigKind)
	if err != nil {
		return health{}, err
	}
	_, pruner, err := o.ownStatus(resource.PrunerKind)
	return health{conditions: append(config, pruner...), hazards: hazards}, err
}

// writeCondition writes ownCondition if it has changed.
func (o *Operator) writeCondition(ctx context.Context, config *unstructured.Unstructured, hazards []string) error {
	h, err := o.health(hazards)
	if err != nil {
		return err
	}
	return o.write(ctx, configs(), config, func(have *unstructured.Unstructured) map[string]any {
		return h.statusOf(have, time.Now())
	})
}

// statusOf returns the status of a shared Config with a new ownCondition. It drops the conditions with Skerry's prefix,
// which date from a time when OpenShift's operator was stopped.
func (h health) statusOf(config *unstructured.Unstructured, now time.Time) map[string]any {
	status, found, _ := unstructured.NestedMap(config.Object, "status")
	if !found {
		status = map[string]any{}
	}
	all, _ := status["conditions"].([]any)
	own := h.condition(ownConditionOf(config)["status"] == "True", now)
	keepTimes(all, []any{own})
	if at := slices.IndexFunc(all, isOwnCondition); at >= 0 {
		all[at] = own
	} else {
		all = append(all, own)
	}
	status["conditions"] = slices.DeleteFunc(all, func(c any) bool { return strings.HasPrefix(typeOf(c), "skerry.dev/") })
	return status
}

// condition returns ownCondition. Its message has each problem immediately, but it turns True only after degradedAfter.
// It then remains True until all failures are over, because a new leader may have known them for a shorter time.
func (h health) condition(wasTrue bool, now time.Time) map[string]any {
	own := map[string]any{
		"type": ownCondition, "status": "False", "reason": "AsExpected", "lastTransitionTime": now.UTC().Format(time.RFC3339),
	}
	var messages []string
	for _, c := range h.conditions {
		notApplied := c.Type == "Progressing" && c.Status == "True" && c.Reason == "Error"
		if isFailure(c) || notApplied {
			messages = append(messages, c.Message)
		}
	}
	messages = append(messages, h.hazards...)
	for _, c := range h.conditions {
		lasts := wasTrue || now.Sub(c.Since) >= degradedAfter
		if isFailure(c) && lasts {
			own["status"], own["reason"] = "True", c.Reason
			messages = append(messages, staleRemedy)
			break
		}
	}
	if len(messages) > 0 { // OpenShift's operator would remove an empty message
		own["message"] = lines(messages)
	}
	return own
}

// isFailure reports whether a condition says that a part of the registry is degraded or unavailable.
func isFailure(c resource.Condition) bool {
	degraded := strings.HasSuffix(c.Type, "Degraded") && c.Status == "True"
	unavailable := c.Type == "Available" && c.Status == "False"
	return degraded || unavailable
}

// ownConditionOf returns ownCondition of a Config, or nil.
func ownConditionOf(config *unstructured.Unstructured) (own map[string]any) {
	all, _, _ := unstructured.NestedSlice(config.Object, "status", "conditions")
	if at := slices.IndexFunc(all, isOwnCondition); at >= 0 {
		own, _ = all[at].(map[string]any)
	}
	return own
}

func isOwnCondition(condition any) bool { return typeOf(condition) == ownCondition }
