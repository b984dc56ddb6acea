package cli

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// With an empty value, each of these flags has a harmless default, or its command reports an error.
const harmlessIfEmpty = `add-group addresses allow authfile base before bind-dn bind-password-file ca ca-config-map
	cert certificate database date dismiss docker-password docker-server docker-username domain every except filename
	format kind selector state
	from-file from-literal group group-provider hard id identity import-mode insecure keep listen login-password-file
	machine mirror mirror-sets missing node on order output package password-file patch patch-file prune-kind reason
	remove remove-group role runtime search server-ca set sites sort split stale-after team-rules test timeout token type
	upstream-ca upstream-password-file upstream-username url user username zone`

func TestEachFlagHasADecisionAboutEmptyValues(t *testing.T) {
	s := newSlipChecker(t)
	walkCommands("", newApp(io.Discard, io.Discard).Commands, false, func(name string, c *cli.Command, _ bool) {
		if name == " serve" || strings.HasPrefix(name, " config ") {
			return
		}

		for _, f := range c.Flags {
			if _, isNumber := f.(*cli.IntFlag); isNumber || !cmdutil.TakesValue(f) {
				continue
			}
			flag := f.Names()[0]
			got := s.run(append(strings.Fields(name), "--"+flag, "")...)
			rejected := strings.Contains(got, "error: --"+flag+" is empty")
			isDate := name == " activity" && (flag == "from" || flag == "to")
			harmless := isDate || slices.Contains(strings.Fields(harmlessIfEmpty), flag)
			if rejected == harmless {
				t.Errorf("%s --%s '' prints %q; add the flag to effectOfEmpty or to harmlessIfEmpty", name, flag, got)
			}
		}
	})
}

func TestEmptyValues(t *testing.T) {
	for line, rejected := range map[string]string{
		"bundle load disk --key ''":                   "--key",
		"bundle load disk --key '' --key k":           "",
		"bundle load disk --to=":                      "--to",
		"ready -f '' -f a":                            "--file",
		"import a/b --tags '' --tags v1":              "--tags",
		"import a/b ''":                               "an argument",
		"rm a/b --server ''":                          "--server",
		"rm a/b --server '' --data d":                 "",
		"rm a/b --server s --server ''":               "--server",
		"bundle load d --registry r.test --server ''": "",
		"upstream create u --registry r --server ''":  "--server",
		"config validate --config ''":                 "--config",
		"config validate --name '' --data ''":         "",

		"SKERRY_BUNDLE_KEY= bundle load disk":           "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle verify disk":         "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle diff disk":           "SKERRY_BUNDLE_KEY",
		"SKERRY_BUNDLE_KEY= bundle load disk --key k":   "",
		"SKERRY_BUNDLE_KEY=k bundle load disk --key ''": "--key",
		"SKERRY_BUNDLE_KEY= bundle create disk a/b":     "",
		"SKERRY_BACKUP_RECIPIENTS= backup create d":     "SKERRY_BACKUP_RECIPIENTS",

		"SKERRY_SERVER= rm a/b":                  "SKERRY_SERVER",
		"SKERRY_SERVER= SKERRY_DATA=d rm a/b":    "SKERRY_SERVER",
		"SKERRY_SERVER= rm a/b --data d":         "",
		"SKERRY_SERVER=s rm a/b --server ''":     "--server",
		"SKERRY_CONTEXT= rm a/b":                 "SKERRY_CONTEXT",
		"SKERRY_SERVER=s SKERRY_CONTEXT= rm a/b": "",
		"SKERRY_DATA= rm a/b":                    "SKERRY_DATA",
		"SKERRY_SERVER=s SKERRY_DATA= restore d": "SKERRY_DATA",
		"SKERRY_CONFIG= rm a/b":                  "SKERRY_CONFIG",
		"SKERRY_USERNAME= SKERRY_CA= rm a/b":     "",

		"SKERRY_CONTEXTS=f SKERRY_DATA= rm a/b":    "",
		"SKERRY_CONTEXTS=f SKERRY_DATA= restore d": "SKERRY_DATA",

		"SKERRY_SERVER= SKERRY_DATA= serve":           "",
		"SKERRY_SERVER= SKERRY_DATA= reload":          "",
		"SKERRY_SERVER= SKERRY_DATA= config validate": "",
		"SKERRY_SERVER= SKERRY_DATA= version":         "",
		"SKERRY_CONFIG= SKERRY_DATA= status":          "",
		"SKERRY_SERVER= SKERRY_DATA= status":          "SKERRY_SERVER",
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

func TestEmptyRecipientsStopOnlyANewBackup(t *testing.T) {
	t.Setenv("SKERRY_BACKUP_RECIPIENTS", "")
	for flag, want := range map[string]bool{"create": true, "init": false, "list": false, "check": false} {
		var stderr strings.Builder
		args := []string{"skerry", "backup", flag, "--data", t.TempDir(), t.TempDir() + "/"}
		Run(t.Context(), args, io.Discard, &stderr)
		if rejected := strings.Contains(stderr.String(), "SKERRY_BACKUP_RECIPIENTS is empty"); rejected != want {
			t.Errorf("backup %s prints %q", flag, stderr.String())
		}
	}
}
