package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config"
)

func TestMistakesInTheFileOfAnIssuerAreNamed(t *testing.T) {
	const valid = "name: ci\nissuer: https://ci.example\naudience: a\n"
	path := filepath.Join(t.TempDir(), "ci.yaml")
	c := config.OIDC{Issuer: "https://people.example", Audience: "a", IssuerFiles: []string{path, path}}
	for _, wrong := range []struct{ text, want string }{
		{"", "name is missing"},
		{valid, `two issuers have the name "ci"`},
		{valid + "required-claim: [a=b]", `:4:1: unknown key "required-claim"; did you mean "required-claims"?`},
		{valid + "required-claims: [owner]", "expected CLAIM=VALUE"},
		{valid + "required-claims:", "expected a list"},
		{valid + "groups-claim: “groups”", "groups-claim"},
		{valid + "ca: ca.crt", filepath.Join(filepath.Dir(path), "ca.crt")},
		{strings.Replace(valid, "ci", "a:b", 1), "lowercase letters"},
		{strings.Replace(valid, "ci.example", "people.example/", 1), "configured twice"},
		{strings.Replace(valid, "ci.example", "gitlab.com/", 1), "set required-claims"},
	} {
		if err := os.WriteFile(path, []byte(wrong.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := c.Open(nil)
		if err == nil || !strings.HasPrefix(err.Error(), path) || !strings.Contains(err.Error(), wrong.want) {
			t.Errorf("%q: got %v, want %s", wrong.text, err, wrong.want)
		}
	}
}

func TestADoubtfulFileOfAnIssuerStaysValid(t *testing.T) {
	const text = "name: ci\nissuer: https://gitlab.com\naudience: a\nrequired-claims: [ref=v*, id=\"4711\"]\n"
	path := filepath.Join(t.TempDir(), "ci.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := config.OIDC{IssuerFiles: []string{path}}
	if _, err := c.Open(nil); err != nil || len(c.Warnings()) != 2 {
		t.Errorf("error %v, warnings %q; want two warnings", err, c.Warnings())
	}
}
