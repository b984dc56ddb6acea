package main

import (
	"os"
	"regexp"
	"testing"
)

func TestTheFiguresNameTheDistributionThatIsMeasured(t *testing.T) {
	find := func(path, pattern string) string {
		text, err := os.ReadFile(path)
		found := regexp.MustCompile(pattern + `(\d+\.\d+\.\d+)`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s names no version of Distribution: %v", path, err)
		}
		return string(found[1])
	}
	measured := find("distribution/go.mod", `distribution/v3 v`)
	named := find("README.md", `Distribution\sregistry\s`)
	if named != measured {
		t.Errorf("README.md names Distribution %s, but the benchmark runs %s", named, measured)
	}
}
