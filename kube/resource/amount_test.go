package resource_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

const retentionStart = "apiVersion: skerry.dev/v1\nkind: RetentionPolicy\nmetadata: {name: a}\n"

func quotaOf(hard string) string { return quotaHead + "spec: {namespace: team, hard: {" + hard + "}}" }

func ruleOf(rule string) string {
	return retentionStart + "spec: {rules: [{repositories: [a/b], " + rule + "}]}"
}

func windowOf(days string) string {
	return zoneStart + "spec: {link: {windows: [{days: " + days + ", from: 2:00, to: 6:30}]}}"
}

func TestEmptyDaysAndBitsAreRefused(t *testing.T) {
	for doc, want := range map[string]string{
		windowOf("['']"): "expected Sun",
		zoneStart + "spec: {link: {bytesPerSecond: 10 Mbit/s}}": "write 1250k",
	} {
		if _, err := resource.Decode([]byte(doc)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", doc, err, want)
		}
	}
}

// Older nodes and Kubernetes read only the forms of Kubernetes.
func TestAmountsAreStoredInTheFormsOfKubernetes(t *testing.T) {
	for _, c := range [][2]string{
		{quotaOf("storage: 10GB"), `"storage":"10G"`},
		{quotaOf("storage: 10 GiB"), `"storage":"10Gi"`},
		{quotaOf("storage: 1.5Gi"), `"storage":"1536Mi"`},
		{quotaOf("storage: 1.1Gi"), `"storage":"1181116007"`},
		{quotaOf("storage: 1181116006400m"), `"storage":"1181116007"`},
		{zoneStart + "spec: {link: {bytesPerSecond: 2 MB, monthlyBytes: 1TiB}}", `"2M","monthlyBytes":"1Ti"`},
		{windowOf("Fri-mon"), `"days":["Fri","Sat","Sun","Mon"],"from":"02:00","to":"06:30"`},
		{windowOf("[Sunday, sat, Tue - Wed]"), `"days":["Sun","Sat","Tue","Wed"]`},
		{upstreamHead + "metadata: {name: a.b}\nspec: {mirror: [{repository: a, platforms: [arm64]}]}", `["linux/arm64"]`},
		{configHead + "spec: {resources: {limits: {cpu: 100m, memory: 1 GiB}}}", `"cpu":"100m","memory":"1Gi"`},
		{ruleOf("keep: {pushedWithin: 90d, pulledWithin: 6min}"), `"2160h0m0s","pulledWithin":"6m0s"`},
		{registryHead + "kind: ImagePruner\nspec: {keepYoungerThanDuration: 2w}", `"336h0m0s"`},
	} {
		d, err := resource.Decode([]byte(c[0]))
		if err != nil {
			t.Errorf("%s: %v", c[0], err)
			continue
		}
		stored, _, err := d.Revise(nil, resource.Stamp{})
		if err != nil || !strings.Contains(string(stored), c[1]) {
			t.Errorf("stored as %s, %v; want %s", stored, err, c[1])
		}
		if _, err := resource.Decode(stored); err != nil {
			t.Errorf("%s cannot be applied again: %v", stored, err)
		}
	}
}

func TestAValueThatWouldBeMisreadIsRefused(t *testing.T) {
	for _, c := range [][2]string{
		{quotaOf("storage: 5000m"), `spec.hard.storage: "5000m": in Kubernetes, m means a thousandth`},
		{quotaOf("storage: 10000000000m"), "m means a thousandth"},
		{quotaOf("openshift.io/image-tags: 5000m"), "expected an integer"},
		{ruleOf("keep: {pushedWithin: 6m}"), "write 6min for minutes, or 180d for months"},
		{ruleOf("keep: {mostRecentlyPushedCount: 010}"), "line 4, column 70: YAML reads a number with a leading zero"},
		{ruleOf("tags: [a, 1.10]"), "spec.rules[0].tags[1]: expected a string, not a number; put the value in quotes"},
		{ruleOf("tags: [“a”]"), "line 4, column 45: a curly quote"},
		{`{"apiVersion": "v1", "kind": "Secret "}`, "kind: character 7: a space"},
		{"{\n// ours\n\"apiVersion\": \"v1\"}", "line 2, column 1: not JSON: a comment"},
		{ruleOf("tags: a"), "spec.rules[0].tags: expected a list, not a string"},
	} {
		if _, err := resource.Decode([]byte(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: %v; want %s", c[0], err, c[1])
		}
	}
}

// A stored value may look like a typo. Then skerry edit must still accept the object as it shows it.
func TestShownObjectsHaveNoTypos(t *testing.T) {
	const doc = `{"a":"“b”","c":"d` + "\u00a0" + `","e":"010","f":"1.000","g":"one\ntwo\n","h":"no","i":"1:30"}`
	text, err := resource.YAML([]byte(doc))
	var got map[string]string
	if err := errors.Join(err, plain.CheckTyped(text), resource.Read(text, &got)); err != nil || got["a"] != "“b”" ||
		got["c"] != "d\u00a0" || got["e"] != "010" || got["h"] != "no" {
		t.Errorf("%s is %q, %v", text, got, err)
	}
}
