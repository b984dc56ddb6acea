package nodeconfig_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

// podman looks for signatures at the mirror that served an image, and uses the settings for that mirror.
func TestSignaturesThatAreNotFoundAreNamed(t *testing.T) {
	const cosign = `{"transports": {"docker": {"quay.io/team": [{"type": "sigstoreSigned"}]}}}`
	for name, c := range map[string]struct {
		policy, registries string
		note               string // a substring of the only note; "" means no note
	}{
		"nothing has to be signed": {policy: `{"default": [{"type": "insecureAcceptAnything"}]}`},
		"cosign":                   {policy: cosign, note: `docker: {"a.example:5000": {use-sigstore-attachments: true}`},
		"cosign for the registry alone": {
			policy: cosign, registries: `docker: {quay.io: {use-sigstore-attachments: true}}`, note: "use-sigstore-attachments",
		},
		"cosign for all": {policy: cosign, registries: `default-docker: {use-sigstore-attachments: true}`},
		"GPG": {
			policy: `{"transports": {"docker": {"quay.io": [{"type": "signedBy"}]}}}`,
			note:   "GPG signatures for images of quay.io",
		},
		"GPG for another registry": {policy: `{"transports": {"docker": {"other.example": [{"type": "signedBy"}]}}}`},
	} {
		n := newNode(t)
		n.write("/etc/containers/policy.json", c.policy)
		n.write("/etc/containers/registries.d/site.yaml", c.registries)
		n.install(threeNodes(), nodeconfig.Podman)
		notes, _ := n.Conflicts(nodeconfig.Podman)
		if c.note == "" && len(notes) > 0 || c.note != "" && (len(notes) != 1 || !strings.Contains(notes[0], c.note)) {
			t.Errorf("%s: there is %q, want %q", name, notes, c.note)
		}
	}
}
