package resource_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestNoObjectOfAListIsDropped(t *testing.T) {
	const list = "apiVersion: v1\nitems:\n- {kind: A}\nkind: List\n"
	for file, want := range map[string]string{
		list + list: `"apiVersion" is repeated in line 5`,
		`{"kind": "List", "items": [{}], "items": []}`: `"items" is repeated`,
		"- {kind: A, kind: B}":                         `"kind" is repeated`,
		list + "Items: []":                             "Items: unknown field",
		"kind: List\nmetadata:\n  items: [{kind: A}]":  "items: is required",
		"kind: List\nitems: !include [a.yaml]":         "not supported",
		"- &a {kind: A, x: 1}\n- {<<: *a, x: 2}":       "<nil>",
	} {
		if _, err := resource.ObjectsToApply([]byte(file)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

// storedPassword returns the key password of a Secret, as a sync stores it.
func storedPassword(file string) (string, error) {
	parts, err := resource.ObjectsToApply([]byte(file))
	if err != nil {
		return "", err
	}
	doc, err := parts[0].JSON()
	if err != nil {
		return "", err
	}
	d, err := resource.Decode(doc)
	if err != nil {
		return "", err
	}
	if doc, _, err = d.Revise(nil, resource.Stamp{}); err != nil {
		return "", err
	}
	data, err := resource.SecretData(doc)
	return string(data["password"]), err
}

func TestASecretThatYAMLWouldChangeIsRejected(t *testing.T) {
	for _, field := range []string{"data", "stringData"} {
		for _, value := range []string{
			"&hunter", "#hunter", "~", "", "!vault |\n    hunter", "!hunter two", "!!hunter", "{{ hunter }}",
			"&hunter abcd",
		} {
			_, err := storedPassword("apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n" + field + ":\n  password: " + value)
			if err == nil || !strings.Contains(err.Error(), "quotes") || strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s %q: got %v, want the remedy without the value", field, value, err)
			}
		}
	}
}

func TestASecretMayRepeatAValueWithAnAlias(t *testing.T) {
	got, err := storedPassword("apiVersion: v1\nkind: Secret\nmetadata: {name: a}\nstringData: {old: &a b, password: *a}")
	if err != nil || got != "b" {
		t.Errorf("got %q (%v), want b", got, err)
	}
}

func TestValidJSONIsRead(t *testing.T) {
	const secret = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "stringData": {"password": "%s"}}`
	for value, want := range map[string]string{
		"": "", `a\/b`: "a/b", `a\\/b\\\/`: `a\/b\/`, `\ud83d\uDE00`: "😀", `\\ud83d`: `\ud83d`, "\x7f\u0085": "\x7f\u0085",
	} {
		doc := fmt.Sprintf(secret, value)
		for _, file := range []string{doc, "[" + doc + "]", "---\n" + doc + doc} {
			if got, err := storedPassword(file); err != nil || got != want {
				t.Errorf("%s: got %q (%v), want %q", file, got, err, want)
			}
		}
	}
}

func TestAStoredNullSecretCanBeAppliedAgain(t *testing.T) {
	const stored = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "data": {"password": null}}`
	doc, err := resource.Export([]byte(stored), true)
	if err == nil {
		_, err = resource.Decode(doc)
	}
	if err != nil {
		t.Error(err)
	}
}
