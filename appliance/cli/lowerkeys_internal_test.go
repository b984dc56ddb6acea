package cli

import (
	"encoding/json"
	"testing"

	"skerry.dev/skerry/meta"
)

// A healthy registry shows no problems, so the tests of the commands do not print this type.
func TestAProblemIsPrintedWithSmallKeysOnly(t *testing.T) {
	problems := []meta.Problem{{Invariant: "I1", Where: "here", What: "lost"}}
	const want = `[{"invariant":"I1","what":"lost","where":"here"}]`
	pruning, err := json.Marshal(shownPruning{meta.PruneReport{Problems: problems}, withLowerKeys(problems)})
	if err != nil {
		t.Fatal(err)
	}
	var got map[string]json.RawMessage
	if err := json.Unmarshal(pruning, &got); err != nil || string(got["problems"]) != want {
		t.Errorf("the pruner prints %s, %v; want the problems %s", pruning, err, want)
	}
}
