package resource

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	operatorv1 "github.com/openshift/api/operator/v1"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// notApplicableType is the type of the condition that lists the fields that are set but have no effect. OpenShift does
// not include it in summaries, because the name does not end in Degraded, Available or Progressing.
const notApplicableType = ownPrefix + "FieldsNotApplicable"

// A Condition is one entry of status.conditions.
type Condition struct {
	Type    string    `json:"type"`               // what the condition is about, such as Available
	Status  string    `json:"status"`             // "True", "False" or "Unknown"
	Since   time.Time `json:"lastTransitionTime"` // when Status last changed
	Reason  string    `json:"reason,omitempty"`   // the cause, as one word for programs
	Message string    `json:"message,omitempty"`  // the cause, for people
}

// A Since returns the time at which a condition got a status.
type Since func(condition, status string) time.Time

// Conditions returns the conditions of a JSON document with a status. It returns nil for kinds without conditions.
func Conditions(doc []byte) ([]Condition, error) {
	var o struct {
		Status struct {
			Conditions []Condition `json:"conditions"`
		} `json:"status"`
	}
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read conditions: %w", err)
	}
	return o.Status.Conditions, nil
}

func condition(kind string, is bool, reason, message string) operatorv1.OperatorCondition {
	status := operatorv1.ConditionFalse
	if is {
		status = operatorv1.ConditionTrue
	}
	return operatorv1.OperatorCondition{Type: kind, Status: status, Reason: reason, Message: message}
}

// unmetCondition returns the condition that lists the fields without effect, one in each line.
func unmetCondition(lines []string) operatorv1.OperatorCondition {
	if len(lines) == 0 {
		return condition(notApplicableType, false, "AsExpected", "")
	}
	return condition(notApplicableType, true, "NotApplicable", strings.Join(lines, "\n"))
}

// stamp sets the time of the last transition of each condition.
func stamp(all []operatorv1.OperatorCondition, since Since) {
	for i := range all {
		at := since(all[i].Type, string(all[i].Status))
		all[i].LastTransitionTime = metav1.NewTime(at.UTC().Truncate(time.Second))
	}
}

// treeOf parses a JSON document into maps and lists.
func treeOf(doc []byte) (tree map[string]any, err error) {
	if err := json.Unmarshal(doc, &tree); err != nil {
		return nil, fmt.Errorf("read stored object: %w", err)
	}
	return tree, nil
}

// Warnings returns the lines of an object's status that the user must see after an apply: problems, pending changes,
// and fields without effect.
func Warnings(doc []byte) (lines []string, err error) {
	conditions, err := Conditions(doc)
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, c := range conditions {
		bad := operatorv1.ConditionFalse
		switch {
		case c.Type == notApplicableType, c.Type == "Progressing", strings.HasSuffix(c.Type, "Degraded"):
			bad = operatorv1.ConditionTrue
		case c.Type != "StorageExists":
			continue
		}
		if c.Status == string(bad) {
			for line := range strings.SplitSeq(c.Message, "\n") {
				if !seen[line] { // two conditions may have the same message
					lines, seen[line] = append(lines, line), true
				}
			}
		}
	}
	var o metav1.PartialObjectMetadata
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read object: %w", err)
	}
	if note := o.Annotations[notApplicableNote]; note != "" {
		lines = append(lines, strings.Split(note, "\n")...)
	}
	return lines, nil
}
