package resource_test

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"unicode"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/kube/resource"
)

func TestYAMLCommandsNoTerminal(t *testing.T) {
	value := map[string]string{
		"a": "plain", "b": "x\x1b[2J\x7f", "c": "x\u009b2J", "d": "x \u202ey: \\u 'z' \"q\"",
		"\u2066key": "\U000e0001\n 🚢\n", "e": "true",
	}
	js, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	text, err := resource.YAML(js)
	if err != nil {
		t.Fatal(err)
	}
	if strings.ContainsFunc(string(text), func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
		t.Errorf("it has control characters: %q", text)
	}
	var got map[string]string
	if err := yaml.Unmarshal(text, &got); err != nil || !maps.Equal(got, value) {
		t.Errorf("%s\nis %q, %v\nwant %q", text, got, err, value)
	}
}

func TestEachTextReadsBackFromYAML(t *testing.T) {
	parts := []string{"", "\t", " ", "\n", "\r", "a", "#", ": ", "-"}
	for n := range len(parts) * len(parts) * len(parts) * len(parts) {
		value := ""
		for ; n > 0; n /= len(parts) {
			value += parts[n%len(parts)]
		}
		wantReadBack(t, map[string]string{"text": value, "z": "z"})
		wantReadBack(t, map[string]string{"text": value, "z": "“quotes” need the other encoder"})
	}
}

func wantReadBack(t *testing.T, data map[string]string) {
	t.Helper()
	js, _ := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]string{"name": "a"}, "data": data,
	})
	text, err := resource.YAML(js)
	if err != nil {
		t.Fatalf("%q: %v", data, err)
	}
	var got struct{ Data map[string]string }
	objects, err := resource.ObjectsToApply(text)
	if err == nil {
		js, err = objects[0].JSON()
	}
	if err != nil || json.Unmarshal(js, &got) != nil || !maps.Equal(got.Data, data) {
		t.Fatalf("%q is written as\n%s\nand read as %q: %v", data, text, got.Data, err)
	}
}
