package test_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "rewrite the table of alerts in reference.md")

func TestAlertsReference(t *testing.T) {
	const (
		file  = "appliance/doc/reference.md"
		begin = "<!-- alerts: made by go test ./test -run TestAlertsReference -update -->\n"
		end   = "<!-- end of alerts -->"
	)
	head, rest, _ := strings.Cut(filesText(t, file), begin)
	have, tail, ok := strings.Cut(rest, end)
	if !ok {
		t.Fatalf("%s lacks the markers of the table", file)
	}
	want := alertTable(t)
	if *update {
		if err := os.WriteFile("../"+file, []byte(head+begin+want+end+tail), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if have != want {
		t.Errorf("%s is out of date; run this test with -update", file)
	}
}

// alertTable returns the alerts by severity, as Markdown. Each alert must have a runbook.
func alertTable(t *testing.T) string {
	t.Helper()
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Labels      map[string]string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(filesText(t, "packaging/prometheus/skerry.rules.yaml")), &rules); err != nil {
		t.Fatal(err)
	}
	alerts := map[string][]string{}
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			if rule.Annotations["runbook"] == "" {
				t.Errorf("%s has no runbook", rule.Alert)
			}
			severity := rule.Labels["severity"]
			alerts[severity] = append(alerts[severity], "`"+rule.Alert+"`")
		}
	}
	var table strings.Builder
	table.WriteString("| Severity | Alerts |\n|---|---|\n")
	for _, severity := range slices.Sorted(maps.Keys(alerts)) {
		slices.Sort(alerts[severity])
		fmt.Fprintf(&table, "| %s | %s |\n", severity, strings.Join(slices.Compact(alerts[severity]), ", "))
	}
	return table.String()
}

func TestAlertsAboutAFullDiskNameTheReport(t *testing.T) {
	rules, err := os.ReadFile("../packaging/prometheus/skerry.rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"SkerryDiskFilling", "SkerryDiskHigh"} {
		_, rest, _ := strings.Cut(string(rules), "- alert: "+name+"\n")
		if alert, _, _ := strings.Cut(rest, "- alert: "); !strings.Contains(alert, "skerry disk") {
			t.Errorf("the runbook of %s does not name skerry disk", name)
		}
	}
}
