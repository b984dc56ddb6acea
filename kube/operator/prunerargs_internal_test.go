package operator

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestTheCronJobKeepsAtLeastAsMuchAsTheImagePruner(t *testing.T) {
	const ten, day = `{"keepTagRevisions": 10}`, `{"keepYoungerThanDuration": "24h", "keepYoungerThan": 1}`
	for _, c := range []struct{ spec, flags, want string }{
		{`{}`, "--keep-tag-revisions=3 --keep-younger-than=60m", "--keep-tag-revisions=3 --keep-younger-than=60m"},
		{`{}`, "--confirm", "--confirm"},
		{`{}`, "--keep_tag_revisions=1", "--keep-tag-revisions=3"},
		{ten, "--keep-tag-revisions=3 --confirm", "--keep-tag-revisions=10 --confirm"},
		{ten, "--keep-tag-revisions 3 --confirm", "--keep-tag-revisions 10 --confirm"},
		{ten, "--keep-tag-revisions=20", "--keep-tag-revisions=20"},
		{ten, "--keep-tag-revisions=20 --keep-tag-revisions=2", "--keep-tag-revisions=20 --keep-tag-revisions=10"},
		{ten, "--confirm", "--confirm --keep-tag-revisions=10"},
		{day, "--keep-younger-than=60m", "--keep-younger-than=24h0m0s"},
		{day, "--keep-younger-than=48h", "--keep-younger-than=48h"},
		{`{"keepYoungerThan": 7200000000000, "schedule": "TZ=x"}`, "", "--keep-younger-than=2h0m0s"},
		{ten, "--keep-tag-revisions=$(KEEP)", "error"},
		{ten, "--keep-tag-revisions", "error"},
		{`{"keepYoungerThanDuration": "7d"}`, "", "error"},
	} {
		pruner := new(unstructured.Unstructured)
		if err := json.Unmarshal([]byte(`{"spec": `+c.spec+`}`), &pruner.Object); err != nil {
			t.Fatal(err)
		}
		for _, field := range []string{"command", "args"} {
			container, got := map[string]any{}, "error"
			setWords(container, field, strings.Fields("oc adm prune images "+c.flags))
			if raiseContainers([]any{map[string]any{"name": "proxy"}, container}, pruner) == nil {
				command, _, _ := unstructured.NestedStringSlice(container, "command")
				args, _, _ := unstructured.NestedStringSlice(container, "args")
				got = strings.Join(append(command, args...)[4:], " ")
			}
			if got != c.want {
				t.Errorf("%s with %q in %s: %q, want %q", c.spec, c.flags, field, got, c.want)
			}
		}
	}
}

func TestAScriptInTheCronJobIsNotTrusted(t *testing.T) {
	script := map[string]any{"command": []any{"sh", "-c", "oc adm prune images --confirm"}}
	err := raiseContainers([]any{script}, new(unstructured.Unstructured))
	if !strings.Contains(fmt.Sprint(err), "script") {
		t.Errorf("got %v, want an error about the script", err)
	}
}
