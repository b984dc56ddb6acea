package test_test

import (
	"os"
	"strings"
	"testing"
)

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
