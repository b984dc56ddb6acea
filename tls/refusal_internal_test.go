package tls

import (
	"errors"
	"testing"
)

// Former versions send the refusal of a twin with a prefix. This version sends it, too, and reads both forms.
func TestTheRefusalOfATwinIsReadFromBothVersions(t *testing.T) {
	for _, prefix := range []string{"", "tls: "} {
		reason := prefix + "another process runs with the same identity and responds at a.example:5000"
		if err := refusedFor(reason); !errors.Is(err, ErrDuplicate) || !errors.Is(err, ErrRefused) {
			t.Errorf("%q: %v, want ErrTwin", reason, err)
		}
	}
}
