// Package admission decides whether an image may be pulled: it must not be blocked, and behind the gate it must have
// passed a scan once (ADR 197). All decisions read only the metadata of this node, and no clock (I8). Package scans
// writes the verdicts. The callers know who is exempt.
package admission

import (
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
)

// Header is the header of a response that has the [State] of a manifest that is not admitted.
const Header = "Skerry-Verdict"

// A State says whether an image is admitted, or why not.
type State string

// These are the states, the best first.
const (
	Ungated State = "" // the gate does not cover the repository
	Passed  State = "Passed"
	Waiting State = "Waiting" // for its scan
	Failed  State = "Failed"
	Blocked State = "Blocked"
)

// A Verdict is the decision about a manifest.
type Verdict struct {
	State  State         `json:"state"`            // Passed, Waiting (for a scan), Failed or Blocked
	Digest digest.Digest `json:"digest"`           // the manifest to which State applies
	Reason string        `json:"reason,omitempty"` // why the image has failed or is blocked
}

// Admitted reports whether all who may pull from the repository get the manifest.
func (v Verdict) Admitted() bool { return v.State == Ungated || v.State == Passed }

// Err returns a [*DeniedError], or nil if the manifest is admitted.
func (v Verdict) Err() error {
	if v.Admitted() {
		return nil
	}
	return &DeniedError{Verdict: v}
}

func (v Verdict) worseThan(other Verdict) bool {
	order := []State{Ungated, Passed, Waiting, Failed, Blocked}
	return slices.Index(order, v.State) > slices.Index(order, other.State)
}

// A DeniedError means that a manifest is not admitted.
type DeniedError struct {
	Verdict
	imageID digest.Digest // set if an arriving manifest is blocked for its image ID
}

// Error implements error. The text is for clients, which add the name of the image.
func (e *DeniedError) Error() string {
	switch e.State {
	case Blocked:
		return fmt.Sprintf("the image is blocked: %s; use another image, or ask an administrator of the registry",
			e.Reason)
	case Failed:
		return fmt.Sprintf("the image has failed the vulnerability gate: %s; "+
			"an administrator of the registry can make an exception", e.Reason)
	default:
		return "the image waits for its vulnerability scan; try again, and tell an administrator of the registry " +
			"if this lasts"
	}
}
