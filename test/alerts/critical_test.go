//go:build alerts

package alerts

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/api/problem"
)

// Each problem must page by its own metric, whatever the other metrics show. On OpenShift, the job has another name.
func TestEachCriticalProblemPagesAndNoOther(t *testing.T) {
	shipped, err := os.ReadFile(rules)
	if err != nil {
		t.Fatal(err)
	}
	failedStatus := problem.Row{Reason: problem.StateUnknown, Level: problem.Critical}
	for _, job := range []string{"skerry", "image-registry"} {
		tests := []any{caseOfProblems(job, append(problem.Rows(), failedStatus))}
		file := writeFile(t, strings.ReplaceAll(string(shipped), `job="skerry"`, `job="`+job+`"`))
		text, err := yaml.Marshal(map[string]any{"rule_files": []string{file}, "tests": tests})
		if err != nil {
			t.Fatal(err)
		}
		promtool(t, "test", "rules", writeFile(t, string(text)))
	}
}

// caseOfProblems returns a test for promtool, in which the problems last for six minutes.
func caseOfProblems(job string, rows []problem.Row) map[string]any {
	const paging = `count by (level, reason) (ALERTS{alertstate="firing", severity="critical"})`
	var want []any
	input := []map[string]string{{"series": fmt.Sprintf("up{job=%q}", job), "values": "1x8"}}
	for _, row := range rows {
		labels := fmt.Sprintf("level=%q, reason=%q", row.Level, row.Reason)
		series := fmt.Sprintf("skerry_health_problems{job=%q, %s}", job, labels)
		input = append(input, map[string]string{"series": series, "values": "1x6 stale"})
		if row.Level == problem.Critical {
			want = append(want, map[string]any{"labels": "{" + labels + "}", "value": 1})
		}
	}
	return map[string]any{
		"interval": "1m", "input_series": input,
		"promql_expr_test": []map[string]any{
			{"expr": paging, "eval_time": "4m"},
			{"expr": paging, "eval_time": "5m", "exp_samples": want},
			{"expr": paging, "eval_time": "8m"},
		},
	}
}
