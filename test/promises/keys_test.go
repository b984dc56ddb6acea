package promises_test

import (
	"encoding/json"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

// PowerShell rejects an object with two keys that differ only in case. Commands keep the keys with a small letter, and
// the HTTP API keeps those of its OpenAPI document.
func TestJSONHasEachKeyOnce(t *testing.T) {
	r := upgraded(t, "1.10.0")
	admin := r.User + ":" + r.Password
	untagged := r.image(ann, "team/untagged", "", "deleted without a tag")
	r.want(202, admin, "DELETE", "/v2/team/untagged/manifests/"+untagged.Digest, "", nil)

	for question, answer := range r.shown() {
		if twin := keyTwice(answer); twin != "" {
			t.Errorf("%s has the key %s twice", question, twin)
		}
	}
	for command, want := range map[string]string{
		"status":                   `{"contents": {"repositories": "float64", "tags": "float64"}}`,
		"tag history team/app:one": `[{"generation": "float64", "digest": "string"}]`,
		"tag rules":                `[{"repositories": "string", "except": "string"}]`,
		"deleted team/untagged":    `[{"repo": "string", "repository": "string", "tags": []}]`,
	} {
		wantShape(t, "skerry "+command, r.decoded(strings.Fields(command)...), want)
	}
	for path, want := range map[string]string{
		"/status":                              `{"contents": {"Repositories": "float64", "Tags": "float64"}}`,
		"/history?repository=team/app&tag=one": `[{"Generation": "float64", "Digest": "string"}]`,
		"/tagrules":                            `[{"Repositories": "string", "Except": "string"}]`,
		"/rules":                               `{"tagRules": [{"Repositories": "string", "namespace": "string"}]}`,
		"/deleted?repository=team/untagged":    `[{"Repo": "string", "Tags": []}]`,
	} {
		var got any
		if err := json.Unmarshal(r.want(200, admin, "GET", api.Prefix+path, "", nil).body, &got); err != nil {
			t.Fatal(err)
		}
		wantShape(t, "GET "+path, got, want)
	}
}

// wantShape checks that a value has the keys and the types in the JSON text want, no null for a list, and no key twice.
func wantShape(t *testing.T, what string, got any, want string) {
	t.Helper()
	var wanted any
	if err := json.Unmarshal([]byte(want), &wanted); err != nil {
		t.Fatal(err)
	}
	if twin := keyTwice(got); twin != "" {
		t.Errorf("%s has the key %s twice", what, twin)
	}
	if text, _ := json.Marshal(got); strings.Contains(strings.ToLower(string(text)), `"tags":null`) {
		t.Errorf("%s has null for a list: %s", what, text)
	}
	if difference := lacks(wanted, shape(got)); difference != "" {
		t.Errorf("%s: %s", what, difference)
	}
}

// keyTwice returns a key that some object in v has in two cases, or "".
func keyTwice(v any) string {
	var inner []any
	switch v := v.(type) {
	case []any:
		inner = v
	case map[string]any:
		seen := map[string]bool{}
		for key, value := range v {
			if seen[strings.ToLower(key)] {
				return key
			}
			seen[strings.ToLower(key)] = true
			inner = append(inner, value)
		}
	}
	for _, value := range inner {
		if key := keyTwice(value); key != "" {
			return key
		}
	}
	return ""
}
