package imagepolicy

import (
	"strings"
	"testing"
)

func TestKeysThatAreNotReadAreNamed(t *testing.T) {
	for _, c := range []struct {
		key, value    string
		wrong, pushes bool
	}{
		{"pushes", "true", false, true},
		{"pushes", "false", false, false},
		{"next.pub", "a key", false, false},
		{"pushes", "True\n", true, true},
		{"Pushes", "true", true, true},
		{"push", "yes", true, true},
		{"pushes-only", "team", true, false},
		{"enforce", "true", true, false},
		{"Policy.json", "{}", true, false},
	} {
		data := map[string][]byte{policyKey: []byte(`{"default": [{"type": "reject"}]}`), c.key: []byte(c.value)}
		p, err := parse(data)
		if p == nil || (err != nil) != c.wrong || c.wrong && !strings.Contains(err.Error(), "key "+c.key+":") {
			t.Errorf("%s=%q: %v", c.key, c.value, err)
		}
		if got := forPushes(data); got != c.pushes {
			t.Errorf("%s=%q: the policy applies to pushes: %t", c.key, c.value, got)
		}
	}
}
