package trust

import (
	"errors"
	"fmt"

	"sigs.k8s.io/json"
)

// checkCase returns an error if a policy has a key in the wrong letter case. The standard library takes such a key for
// the right one, so it could replace the value of that key.
func checkCase(text []byte) error {
	var doc struct {
		Default    []requirementDocument                       `json:"default"`
		Transports map[string]map[string][]requirementDocument `json:"transports"`
	}
	var all []error
	unknown, _ := json.UnmarshalStrict(text, &doc, json.DisallowUnknownFields) // parseRules reports the other errors
	for _, err := range unknown {
		all = append(all, fmt.Errorf("%w; look at its spelling and its letter case", err))
	}
	return errors.Join(all...)
}
