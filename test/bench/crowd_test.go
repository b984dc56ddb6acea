//go:build system

package main

import (
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// The crowd is large enough for the registry to pace its answers.
func TestEveryMachineOfACrowdGetsTheImage(t *testing.T) {
	var table, progress strings.Builder
	status := run(t.Context(), []string{
		"-skerry", skerry.Binary(t), "-dir", t.TempDir(),
		"-crowd", "40", "-rounds", "1", "-rows", "^(http1|only-http2|cold-cache)/skerry",
	}, &table, &progress)
	if status != 0 || strings.Count(table.String(), " | 0 |\n") != 3 {
		t.Errorf("exit status %d:\n%s%s", status, &table, &progress)
	}
}
