package cli

import (
	"os"
	"strings"
	"testing"
)

func TestEmptyValues(t *testing.T) {
	for line, rejected := range map[string]string{
		"bundle load disk --key ''":                   "--key",
		"bundle load disk --key '' --key k":           "",
		"ready -f '' -f a":                            "--file",
		"import a/b --semver ''":                      "--semver",
		"rm a/b --server ''":                          "--server",
		"rm a/b --context=":                           "--context",
		"rm a/b --server '' --data d":                 "",
		"rm a/b --server s --server ''":               "--server",
		"bundle load d --registry r.test --server ''": "",
		"upstream create u --registry r --server ''":  "--server",

		"SKERRY_BUNDLE_KEY= bundle load disk":           "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle verify disk":         "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle diff disk":           "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle load disk --key k":   "",
		"SKERRY_BUNDLE_KEY=k bundle load disk --key ''": "--key",
		"SKERRY_BUNDLE_KEY= bundle create disk a/b":     "",

		"SKERRY_SERVER= rm a/b":               "SKERRY_SERVER",
		"SKERRY_SERVER= SKERRY_DATA=d rm a/b": "SKERRY_SERVER",
		"SKERRY_SERVER= rm a/b --data d":      "",
		"SKERRY_SERVER=s rm a/b --server ''":  "--server",

		// Wrappers and container tools pass these, and release 1.10 accepts them.
		"activity --kind '' --from '' --to ''":      "",
		"ls --older-than ''":                        "",
		"show a/b --platform ''":                    "",
		"bundle load disk --to=":                    "",
		"node-sync --root ''":                       "",
		"config validate --config ''":               "",
		"SKERRY_CONTEXT= SKERRY_CONTEXTS= rm a/b":   "",
		"SKERRY_DATA= SKERRY_CONFIG= status":        "",
		"SKERRY_USERNAME= SKERRY_CA= rm a/b":        "",
		"SKERRY_BACKUP_RECIPIENTS= backup create d": "",

		"SKERRY_SERVER= SKERRY_DATA= serve":           "",
		"SKERRY_SERVER= SKERRY_DATA= reload":          "",
		"SKERRY_SERVER= SKERRY_DATA= config validate": "",
		"SKERRY_SERVER= SKERRY_DATA= version":         "",
	} {
		t.Run(line, func(t *testing.T) {
			checker := newSlipChecker(t)
			for _, name := range []string{"SKERRY_SERVER", "SKERRY_CONTEXT", "SKERRY_CONTEXTS", "SKERRY_DATA"} {
				t.Setenv(name, "") // restores the variable afterwards
				_ = os.Unsetenv(name)
			}
			var words []string
			for word := range strings.FieldsSeq(line) {
				if name, value, _ := strings.Cut(word, "="); strings.HasPrefix(name, "SKERRY_") {
					t.Setenv(name, value)
				} else {
					words = append(words, strings.Trim(word, "'"))
				}
			}

			_, failure, _ := strings.Cut(checker.run(words...), "error: ")
			if got, _, _ := strings.Cut(failure, " is empty"); got != rejected {
				t.Errorf("the error is %q, want one about %q", failure, rejected)
			}
		})
	}
}
