package setting_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config/setting"
)

func TestAnEmptyLimitGetsAWarning(t *testing.T) {
	for _, c := range []struct{ file, variable, want string }{
		{"windows: []", "", "f:1:1: windows is empty, so it runs at any time"},
		{"windows: []", "SKERRY_WINDOWS=a", ""},
		{"windows: [a]\nnames: []", "", ""},
	} {
		table := setting.Table{
			{Key: "windows", Value: setting.List(new([]string)), IfEmpty: "it runs at any time"},
			{Key: "names", Value: setting.List(new([]string))},
		}
		r, err := table.Resolve(setting.Sources{Name: "f", Content: []byte(c.file), Environ: []string{c.variable}})
		if got := strings.Join(r.Warnings, "\n"); err != nil || got != c.want {
			t.Errorf("%s: %q, %v", c.file, got, err)
		}
	}
}
