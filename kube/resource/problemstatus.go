package resource

import (
	"encoding/json"
	"fmt"

	"skerry.dev/skerry/appliance/api/problem"
)

// These are the states of an object without a known problem.
const (
	stateNoProblem = "NoProblem"
	stateUnknown   = "Unknown"
)

// A problemStatus is the status of an object whose kind has a Topic.
type problemStatus struct {
	State    string            `json:"state"` // the reason of the most serious problem, if there is one
	Problems []problem.Problem `json:"problems,omitempty"`
}

// WithProblems returns a JSON document of the kind with a status, which has those of all problems that are about it.
func (k Kind) WithProblems(doc []byte, name string, all []problem.Problem) ([]byte, error) {
	s := problemStatus{State: stateNoProblem}
	for _, p := range all {
		if p.Object == k.Short+"/"+name {
			s.Problems = append(s.Problems, p)
		} else if p.Hides(k.Topic) {
			s.State = stateUnknown
		}
	}
	if serious := problem.Serious(s.Problems); len(serious) > 0 {
		s.State = string(serious[0].Reason)
	}
	var fields map[string]json.RawMessage
	err := json.Unmarshal(doc, &fields)
	if err == nil {
		fields["status"], err = json.Marshal(s)
	}
	if err != nil {
		return nil, fmt.Errorf("add the status of %s/%s: %w", k.Short, name, err)
	}
	return encode(fields)
}
