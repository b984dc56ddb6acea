package trust_test

import (
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/trust"
)

// admits reports whether a policy admits an image of a repository that has no signature.
func admits(p *trust.Policy, repository string) bool {
	_, err := p.Check(trust.Image{Repository: repository, Tag: "1", Digest: digest.FromString("")}, nil, time.Now())
	return err == nil
}

// withScopes returns a policy that admits all images outside of the scopes.
func withScopes(scopes string) []byte {
	return []byte(`{"default": [{"type": "insecureAcceptAnything"}], "transports": {"docker": {` + scopes + `}}}`)
}

func TestAScopeHoldsForAllSpellings(t *testing.T) {
	for scope, repository := range map[string]string{
		"quay.io/team":            "Quay.io/team/app",
		"Quay.io":                 "quay.io:443/team/app",
		"quay.io:443/team/app:1":  "quay.io/team/app",
		"plain.test/team":         "plain.test:80/team/app",
		"plain.test:80":           "plain.test/app",
		"lab.test:5000":           "lab.test:05000/app",
		"*.Example.com":           "a.example.com:5000/app",
		"docker.io/library/nginx": "registry-1.docker.io/nginx",
		"index.docker.io":         "docker.io/team/app",
		"[2001:db8:0::1]:5000":    "[2001:DB8::1]:5000/app",
	} {
		p, err := trust.Parse(withScopes(`"`+scope+`": [{"type": "reject"}]`), nil)
		if err != nil || admits(p, repository) || !admits(p, "other.test/app") {
			t.Errorf("the scope %s does not reject %s alone: %v", scope, repository, err)
		}
	}
}

func TestTwoSpellingsOfAScopeBothHold(t *testing.T) {
	const reject, accept = `[{"type": "reject"}]`, `[{"type": "insecureAcceptAnything"}]`
	for _, scopes := range []string{
		`"quay.io": ` + reject + `, "quay.io:443": ` + accept, `"quay.io": ` + accept + `, "quay.io:443": ` + reject,
	} {
		if p, err := trust.Parse(withScopes(scopes), nil); err != nil || admits(p, "quay.io/app") {
			t.Errorf("%s admits the image: %v", scopes, err)
		}
	}
}

func TestASignatureMayHaveAnySpelling(t *testing.T) {
	s, d := newSigner(t), digest.FromString("image")
	p := requiring(t, `{"type": "sigstoreSigned", "keyData": "`+encoded(s.public())+`"}`)
	for _, name := range []string{"quay.io:443/team/app", "Quay.io/team/app"} {
		_, err := p.Check(trust.Image{Repository: name, Tag: "1", Digest: d}, []trust.Signature{s.sign(name+":1", d)}, now())
		wantRefused(t, err, "")
	}
}
