//go:build system

package test_test

import (
	"regexp"
	"testing"
)

func TestQuickSelectsTheChangedPackages(t *testing.T) {
	const (
		code   = "package p\n"
		test   = code + "func TestOne()\n"
		prefix = `commit() { git add . && git -c user.name=test -c user.email=test@example.org commit -qm test; }
			git init -qb main && commit && `
	)
	files := map[string]string{
		"test/changed": filesText(t, "test/changed"), "test/a_test.go": test, "main.go": code, "README.md": "",
		"meta/a.go": code, "meta/a_test.go": test, "meta/testdata/replay/main.go": code,
		"meta/root_test.go": "//go:build system\n" + test,
		"console/a_test.go": test, "console/pages/a.html": "",
		"untested/a.go":     code,
		"cluster/a_test.go": "//go:build cluster\n" + test,
		"tool/go.mod":       "", "tool/cmd/a_test.go": test,
	}
	for _, c := range []struct {
		change, base string
		code         int
		output       string // a pattern
	}{
		{"echo >>meta/a.go", "", 0, `^\./meta\n$`},
		{"rm meta/a.go", "", 0, `^\./meta\n$`},
		{"echo >>meta/testdata/replay/main.go", "", 0, `^\./meta\n$`},
		{"echo >'console/pages/größe 2.html'", "", 0, `^\./console\n$`},
		{"git mv meta/a.go console", "", 0, `^\./console \./meta\n$`},
		{"echo >>README.md", "", 0, `^\./test\n$`},
		{"echo >>meta/a.go && commit", "", 0, `last commit\.\n\./meta\n$`},
		{"echo >>meta/a.go && commit && echo >console/a.go", "", 0, `^\./console\n$`},
		{"echo >>meta/a.go && commit && echo >console/a.go", "HEAD~", 0, `^\./console \./meta\n$`},
		{"echo >>untested/a.go", "", 0, `^not tested: \./untested has no unit tests.*\n\./untested\n$`},
		{"echo >>meta/root_test.go && echo >>meta/a.go", "", 0, `^not tested: \./meta .* build tag.*\n\./meta\n$`},
		{"echo >>cluster/a_test.go", "", 1, `build tag.*\nNo changed package`},
		{"echo >>tool/cmd/a_test.go", "", 1, `another module.*\nNo changed package`},
		{"echo >LICENSE", "", 0, `^\./test\n$`},
		{"rm -r untested", "", 1, `\./untested, which is gone`},
		{"rm -r .git", "", 1, `^Without a git checkout.*\n$`},
		{"true", "main", 1, `^No file has changed`},
		{"true", "typo", 1, `cannot list the changes since typo`},
	} {
		dir := t.TempDir()
		writeFiles(t, dir, files)
		out, code := runIn(t, dir, "sh", "-c", prefix+c.change+" && test/changed "+c.base)
		if code != c.code || !regexp.MustCompile(c.output).MatchString(out) {
			t.Errorf("%s: exit code %d, want %d and the output %s; got:\n%s", c.change, code, c.code, c.output, out)
		}
	}
}
