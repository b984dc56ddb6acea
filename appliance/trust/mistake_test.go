package trust_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

func TestAScopeThatCanMatchNothingIsAnError(t *testing.T) {
	for _, scope := range []string{
		"up.test/", "up.test/*", "up*.test", "*.test:5000", "*.test/a", "“up.test”", "up.test ", "up.test:v1",
		"https://up.test", "up.test/a:1@sha256:" + strings.Repeat("0", 64),
	} {
		_, err := trust.Parse(withScopes(`"`+scope+`": [{"type": "reject"}]`), noFile)
		if err == nil || !strings.Contains(err.Error(), scope) {
			t.Errorf("%s: %v", scope, err)
		}
	}
}

func TestAKeyInAnotherSpellingIsAnError(t *testing.T) {
	right := string(withScopes(`"up.test": [{"type": "reject"}]`))
	for key, wrong := range map[string]string{
		"docker": "Docker", "transports": "Transports", "default": "Default", "type": "Type",
	} {
		p, err := trust.Parse([]byte(strings.ReplaceAll(right, key, wrong)), noFile)
		if err == nil || !strings.Contains(err.Error(), wrong) || admits(p, "up.test/app") {
			t.Errorf("%s: the image must be refused, and the key named: %v", wrong, err)
		}
	}
	for transport, known := range map[string]bool{"registry": false, "docker ": false, "docker-daemon": true} {
		if _, err := trust.Parse([]byte(strings.ReplaceAll(right, "docker", transport)), noFile); (err == nil) != known {
			t.Errorf("transport %q: %v", transport, err)
		}
	}
}

func TestAPolicyPastALimitRefusesAll(t *testing.T) {
	p, err := trust.Parse([]byte("default: "+strings.Repeat("[", 200)+strings.Repeat("]", 200)), noFile)
	if !errors.Is(err, plain.ErrLimit) || admits(p, "up.test/app") {
		t.Errorf("200 levels: %v", err)
	}
}

// Any text gives a policy, and the policy has one answer for all spellings of a name.
func FuzzParse(f *testing.F) {
	for _, scopes := range []string{
		``, `"": []`, `"Up.test:443/a": [{"type": "reject"}]`, `"*.test": [{"type": "sigstoreSigned", "keyPath": "k"}]`,
		`"up.test": [{"type": "sigstoreSigned", "pki": {"caRootsData": "YQ=="}, "signedIdentity": {"type": "x"}}]`,
	} {
		f.Add(withScopes(scopes))
	}
	f.Add([]byte("default: &a [{type: reject}]\ntransports: {docker: {up.test: *a}}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if p, _ := trust.Parse(text, noFile); admits(p, "up.test/a") != admits(p, "UP.test.:443/a") {
			t.Error("two spellings get different answers")
		}
	})
}
