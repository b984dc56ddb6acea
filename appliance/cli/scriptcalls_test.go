package cli_test

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"

	"skerry.dev/skerry/appliance/cli"
)

var (
	// skerryLine matches the lines of a script that run skerry and expect one exit code.
	skerryLine = regexp.MustCompile(`^(exec|exits \d) skerry `)
	// needsProcess matches commands that use the arguments, the standard files or the signals of their process.
	needsProcess = regexp.MustCompile(`skerry (serve|edit)\b|--generate-bash-completion|&\s*$`)
	// inputLine matches the lines that provide the input of the next command.
	inputLine = regexp.MustCompile(`^(\[\w+\] )?(stdin|ttyin) `)
	// envLine matches the lines that set variables.
	envLine = regexp.MustCompile(`(?m)^env .*`)
)

// withCalls changes p so that most commands are calls of cli.Run, because the start of a process costs several times as
// much as a command. The scripts keep all their checks and their line numbers.
func withCalls(t *testing.T, p testscript.Params) testscript.Params {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(p.Dir, "*.txtar")) // the pattern is valid
	p.Dir = t.TempDir()
	variables := []string{"HOME", "TMPDIR", "SKERRY_CONFIG"}
	for _, file := range files {
		a, err := txtar.ParseFile(file)
		if err != nil {
			t.Fatal(err)
		}
		variables = append(variables, variablesOf(string(a.Comment))...)
		a.Comment = []byte(replaceByCalls(string(a.Comment)))
		write(t, filepath.Join(p.Dir, filepath.Base(file)), string(txtar.Format(a)))
	}
	p.Cmds["call"] = func(ts *testscript.TestScript, _ bool, args []string) { call(ts, variables, args) }

	var running sync.Mutex // held for a whole script, because a call changes the directory and the environment
	setup := p.Setup
	p.Setup = func(e *testscript.Env) error {
		running.Lock()
		e.Defer(running.Unlock)
		return setup(e)
	}
	return p
}

// variablesOf returns the names of the variables that a script sets.
func variablesOf(script string) (names []string) {
	for _, line := range envLine.FindAllString(script, -1) {
		for word := range strings.FieldsSeq(line) {
			if name, _, ok := strings.Cut(word, "="); ok {
				names = append(names, strings.TrimPrefix(name, "'"))
			}
		}
	}
	return names
}

// replaceByCalls turns "exec skerry" into "call 0 skerry", and "exits CODE skerry" into "call CODE skerry".
func replaceByCalls(script string) string {
	var replaced strings.Builder
	hasInput := false
	for line := range strings.Lines(script) {
		if m := skerryLine.FindStringSubmatch(line); m != nil {
			if !hasInput && !needsProcess.MatchString(line) {
				line = strings.NewReplacer("exec", "call 0", "exits", "call").Replace(m[1]) + line[len(m[1]):]
			}
			hasInput = false
		}
		hasInput = hasInput || inputLine.MatchString(line)
		replaced.WriteString(line)
	}
	return replaced.String()
}

// call runs a command in this process, with the directory and the variables of the script: call CODE skerry ARGUMENT…
func call(ts *testscript.TestScript, variables, args []string) {
	dir, err := os.Getwd()
	ts.Check(err)
	defer enter(ts, dir, os.Environ())
	var env []string
	for _, name := range variables {
		if value := ts.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	enter(ts, ts.MkAbs("."), env)

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if got := cli.Run(ctx, args[1:], ts.Stdout(), ts.Stderr()); strconv.Itoa(got) != args[0] {
		ts.Fatalf("%v: exit code %d, want %s", args[1:], got, args[0])
	}
}

// enter sets the directory and the environment of this process. PATH stays, because waiting scripts read it.
func enter(ts *testscript.TestScript, dir string, env []string) {
	ts.Check(os.Chdir(dir))
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); name != "PATH" {
			ts.Check(os.Unsetenv(name))
		}
	}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		ts.Check(os.Setenv(name, value))
	}
}
