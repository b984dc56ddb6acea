package main

import (
	"os"
	"regexp"
	"testing"
)

func TestTheManualNamesTheDistributionThatIsMeasured(t *testing.T) {
	find := func(path, pattern string) string {
		text, err := os.ReadFile(path)
		found := regexp.MustCompile(pattern + `(\d+\.\d+\.\d+)`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s names no version of Distribution: %v", path, err)
		}
		return string(found[1])
	}
	measured := find("distribution/go.mod", `distribution/v3 v`)
	named := find("../../appliance/doc/performance.md", `Distribution\sregistry\s`)
	if named != measured {
		t.Errorf("performance.md names Distribution %s, but the benchmark runs %s", named, measured)
	}
}
