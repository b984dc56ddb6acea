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
		var tests []any
		for _, row := range append(problem.Rows(), failedStatus) {
			tests = append(tests, caseOfProblem(job, row))
		}
		file := writeFile(t, strings.ReplaceAll(string(shipped), `job="skerry"`, `job="`+job+`"`))
		text, err := yaml.Marshal(map[string]any{"rule_files": []string{file}, "tests": tests})
		if err != nil {
			t.Fatal(err)
		}
		promtool(t, "test", "rules", writeFile(t, string(text)))
	}
}

// caseOfProblem returns a test for promtool, in which a problem lasts for six minutes.
func caseOfProblem(job string, row problem.Row) map[string]any {
	const paging = `count by (reason) (ALERTS{alertstate="firing", severity="critical"})`
	var want []any
	if row.Level == problem.Critical {
		want = append(want, map[string]any{"labels": fmt.Sprintf("{reason=%q}", row.Reason), "value": 1})
	}
	series := fmt.Sprintf("skerry_health_problems{job=%q, level=%q, reason=%q}", job, row.Level, row.Reason)
	return map[string]any{
		"name": row.Reason, "interval": "1m",
		"input_series": []map[string]string{
			{"series": fmt.Sprintf("up{job=%q}", job), "values": "1x8"},
			{"series": series, "values": "1x6 stale"},
		},
		"promql_expr_test": []map[string]any{
			{"expr": paging, "eval_time": "4m"},
			{"expr": paging, "eval_time": "5m", "exp_samples": want},
			{"expr": paging, "eval_time": "8m"},
		},
	}
}
