package resource_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestAGateIsValidated(t *testing.T) {
	const head = "apiVersion: skerry.dev/v1\nkind: Scanner\nmetadata: {name: cluster}\nspec: {database: 'db:2', "
	for spec, want := range map[string]string{
		`gate: {repositories: ["*"], failOn: HIGH, allow: [stale, noreader]}`:                  "",
		`repositories: [prod/*], gate: {repositories: [prod/*, prod/a*, prod/b], failOn: low}`: "",
		`repositories: ["p?/*"], gate: {repositories: ["p?/a", p1/*], failOn: low}`:            "",
		`repositories: [prod/*], gate: {repositories: [prod*], failOn: low}`:                   "not scanned",
		`repositories: [prod/a*], gate: {repositories: [prod/*], failOn: low}`:                 "not scanned",
		`repositories: ["a?"], gate: {repositories: [a*], failOn: low}`:                        "not scanned",
		`repositories: ["a?*"], gate: {repositories: [a*], failOn: low}`:                       "not scanned",
		`gate: {failOn: low}`:                                    "at least one pattern",
		`gate: {repositories: [a]}`:                              "expected low, medium",
		`gate: {repositories: [""], failOn: low}`:                "spec.gate.repositories[0]",
		`gate: {repositories: ["a\0"], failOn: low}`:             "spec.gate.repositories[0]",
		`gate: {repositories: ["a:1"], failOn: low}`:             "spec.gate.repositories[0]",
		`gate: {repositories: [a], failOn: low, allow: [CVE-1]}`: "expected stale, incomplete",
	} {
		_, err := resource.Decode([]byte(head + spec + "}"))
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}
