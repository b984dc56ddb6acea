package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// An admissionObject has some fields of a ValidatingAdmissionPolicy, or of its binding.
type admissionObject struct {
	Metadata struct{ Name string }
	Spec     struct {
		MatchConstraints  struct{ ObjectSelector metav1.LabelSelector } // of a policy
		PolicyName        string                                        // of a binding
		ValidationActions []string                                      // of a binding
	}
}

// HoldPolicyGap returns why no admission policy enforces [HoldLabel], or "" if one does. It ignores the names of
// policies, because they depend on the installation, and each policy applies to all namespaces.
func (c *Cluster) HoldPolicyGap(ctx context.Context) (string, error) {
	isHold := func(r metav1.LabelSelectorRequirement) bool { return r.Key == HoldLabel }
	return c.policyGap(ctx, "for holds", func(p admissionObject) bool {
		return slices.ContainsFunc(p.Spec.MatchConstraints.ObjectSelector.MatchExpressions, isHold)
	})
}

// PolicyGap returns why one of Skerry's admission policies is not enforced, or "" if it is.
func (c *Cluster) PolicyGap(ctx context.Context, name string) (string, error) {
	return c.policyGap(ctx, name, func(p admissionObject) bool { return p.Metadata.Name == name })
}

// policyGap returns why no matching policy is enforced, or "" if one is. title describes the policy in that text.
func (c *Cluster) policyGap(ctx context.Context, title string, matches func(admissionObject) bool) (string, error) {
	policies, err := c.admissionObjects(ctx, "validatingadmissionpolicies")
	if err != nil {
		return "", err
	}
	var names []string
	for _, p := range policies {
		if matches(p) {
			names = append(names, p.Metadata.Name)
		}
	}
	if len(names) == 0 {
		return "the ValidatingAdmissionPolicy " + title + " is missing", nil
	}
	bindings, err := c.admissionObjects(ctx, "validatingadmissionpolicybindings")
	if err != nil {
		return "", err
	}
	for _, b := range bindings {
		if slices.Contains(names, b.Spec.PolicyName) && slices.Contains(b.Spec.ValidationActions, "Deny") {
			return "", nil
		}
	}
	return "the ValidatingAdmissionPolicy " + names[0] + " has no binding with the Deny action", nil
}

// admissionObjects lists the policies or the bindings that have Skerry's label.
func (c *Cluster) admissionObjects(ctx context.Context, resource string) ([]admissionObject, error) {
	var list struct{ Items []admissionObject }
	raw, err := c.client.own.Get().AbsPath("/apis/admissionregistration.k8s.io/v1/"+resource).
		Param("labelSelector", "app.kubernetes.io/name=skerry").DoRaw(ctx)
	if err == nil {
		err = json.Unmarshal(raw, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", resource, err)
	}
	return list.Items, nil
}
