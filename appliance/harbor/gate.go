package harbor

import (
	"slices"
	"strings"
)

// proposeGate writes the gate that is closest to a project's rule against vulnerable images. It is only a comment, and
// the project still gets no roles, because a gate allows pulls that Harbor denies.
func (t *translator) proposeGate(p project) {
	if !p.enabled("prevent_vul") {
		return
	}
	severity := strings.ToLower(p.Metadata["severity"])
	if !slices.Contains([]string{"medium", "high", "critical"}, severity) {
		severity = "low" // the strictest gate; Harbor also has none and negligible
	}
	t.comment("To deny new vulnerable images, add a gate with skerry scanner edit, before you import the images:")
	t.comment("  gate: {repositories: [%q], failOn: %s}", p.Name+"/*", severity)
	t.comment("Unlike in Harbor, an image that has passed once stays available, and users who can push skip the gate.")
	t.comment("All projects share one gate, so join their patterns. See skerry manual gate.")
}
