package test_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Any user can get the messages of these files. So a message must say if its command needs an administrator.
func TestHintsSayWhoCanRunACommand(t *testing.T) {
	continued := regexp.MustCompile(`" ?\+\s*"`)
	forAdmins := regexp.MustCompile(`skerry (status|disk|gc|check|scrub|import|mv|kube|cluster|upstream|scanner|user|` +
		`webhook|site|rollout|key|backup|get)\b`)
	for pattern := range strings.FieldsSeq(`appliance/registry/*.go appliance/server/*.go appliance/files/*.go
		appliance/remote/*.go appliance/openshift/updates/*.go appliance/cluster/fence.go appliance/cluster/majority.go
		appliance/storage/enough.go appliance/access/useroperator.go appliance/cli/hints.go kube/imageapi/*.go`) {
		files, _ := filepath.Glob(filepath.Join("..", pattern))
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(continued.ReplaceAllString(string(source), "")) {
				code, _, _ := strings.Cut(line, "// ")
				if forAdmins.MatchString(code) && !strings.Contains(code, "administrator") {
					t.Errorf("%s: only administrators can follow this hint: %s", file, strings.TrimSpace(code))
				}
			}
		}
	}
}
