package skerry_test

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// sampleTest starts the program, but imports none of its code.
const sampleTest = `package sample

import (
	"os/exec"
	"testing"

	"sample.test/sample/skerry"
)

func TestProgram(t *testing.T) {
	program := skerry.Binary(t)
	out, err := exec.Command(program).CombinedOutput()
	t.Logf("program %s", program)
	if string(out) != "good" {
		t.Errorf("the program printed %q: %v", out, err)
	}
}
`

const sampleMain = `package main

import "os"

func main() { print(word + os.Getenv("SKERRY_BINARY")) }
`

// A sample is a small module with a program, and with the code of [skerry.Binary].
type sample struct {
	t   *testing.T
	dir string
	env []string // further variables of the go command
}

func newSample(t *testing.T) *sample {
	t.Helper()
	s := &sample{t: t, dir: t.TempDir()}
	for _, name := range []string{"binary.go", "build.go"} {
		code, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s.write("skerry/"+name, string(code))
	}

	s.write("go.mod", "module sample.test/sample\n\ngo 1.27\n")
	s.write("main.go", sampleMain)
	s.write("word.go", "package main\n\nconst word = `good`\n")
	s.write("a/sample_test.go", sampleTest)
	return s
}

func (s *sample) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		s.t.Fatal(err)
	}
}

// test runs go test, whose output must match the pattern want. It returns the programs that the tests have started.
func (s *sample) test(want string, args ...string) (programs []string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "go", append([]string{"test", "-v", "-vet=off"}, args...)...)
	cmd.Dir = s.dir
	cmd.Env = append(append(cmd.Environ(), "SKERRY_BINARY="), s.env...)
	out, err := cmd.CombinedOutput()
	if !regexp.MustCompile(want).Match(out) {
		s.t.Fatalf("go test %q: %v, want %s in:\n%s", args, err, want, out)
	}

	for _, m := range regexp.MustCompile(`program (/.*/skerry-programs/.*)`).FindAllStringSubmatch(string(out), -1) {
		programs = append(programs, m[1])
	}
	return programs
}

const (
	passes    = `\nPASS\nok `
	printsBad = `the program printed "bad"`
)

func TestAChangedSourceFailsATestThatHasPassed(t *testing.T) {
	s := newSample(t)
	s.test(passes, "./a")

	s.write("word.go", "package main\n\nconst word = `bad`\n")
	s.test(printsBad, "./a")

	s.write("word.go", "package main\n")
	s.test(`undefined: word`, "./a")
}

func TestAChangedNamedProgramFailsATestThatHasPassed(t *testing.T) {
	s, outside := newSample(t), &sample{t: t, dir: t.TempDir()}
	s.write("word.go", "no Go, because nothing may be built")
	s.env = []string{"SKERRY_BINARY=" + filepath.Join(outside.dir, "program")}
	outside.write("program", "#!/bin/sh\nprintf good$SKERRY_BINARY")
	s.test(passes, "./a")

	outside.write("program", "#!/bin/sh\nprintf bad")
	s.test(printsBad, "./a")

	s.env = []string{"SKERRY_BINARY=bin/missing"}
	s.test(`SKERRY_BINARY: stat `+regexp.QuoteMeta(s.dir)+`/bin/missing`, "./a")
}

func TestTheProgramHasTheFlagsOfTheTest(t *testing.T) {
	s := newSample(t)
	s.write("word.go", "//go:build !other\n\npackage main\n\nconst word = `good`\n")
	s.write("other.go", "//go:build other\n\npackage main\n\nconst word = `bad`\n")
	s.test(printsBad, "-tags=other", "./a")
}

func TestAllPackagesShareOneBuild(t *testing.T) {
	s := newSample(t)
	s.write("b/sample_test.go", sampleTest)
	s.write("c/sample_test.go", sampleTest)
	// The first link of the program lasts a second, so that the other tests would begin theirs without a lock.
	s.write("tool", `#!/bin/sh
case "$TOOLEXEC_IMPORTPATH $1" in "sample.test/sample "*/link) echo link >>"$0.log"; sleep 1 ;; esac
exec "$@"
`)
	s.env = []string{"GOFLAGS=" + os.Getenv("GOFLAGS") + " -toolexec=" + filepath.Join(s.dir, "tool")}

	programs := s.test(passes, "-p=3", "./a", "./b", "./c")
	links, err := os.ReadFile(filepath.Join(s.dir, "tool.log"))
	if len(programs) != 3 || string(links) != "link\n" {
		t.Errorf("programs %q, links %q, %v; want one link for three packages", programs, links, err)
	}
}

func TestOnlyUnusedProgramsAreRemoved(t *testing.T) {
	s := newSample(t)
	dir := filepath.Dir(s.test(passes, "./a")[0])
	if left, err := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("the build left %v, %v; want only the program", left, err)
	}

	old, recent := dir+"-old-"+rand.Text(), dir+"-recent-"+rand.Text()
	for path, age := range map[string]time.Duration{old: 25 * time.Hour, recent: 23 * time.Hour} {
		used := time.Now().Add(-age)
		if err := errors.Join(os.Mkdir(path, 0o777), os.Chtimes(path, used, used)); err != nil {
			t.Fatal(err)
		}
	}

	s.test(passes, "./a")
	if _, err := os.Stat(old); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a program that was unused for 25 hours: %v, want it removed", err)
	}
	if _, err := os.Stat(recent); err != nil {
		t.Errorf("a program that was unused for 23 hours: %v", err)
	}
}

func TestAServerIgnoresTheConfigurationOfTheMachine(t *testing.T) {
	t.Setenv("SKERRY_CONFIG", "/etc/skerry/skerry.yaml")
	t.Setenv("SKERRY_BINARY", "env")
	s := skerry.New(t, skerry.Options{Binary: "env"})
	if !strings.Contains("\n"+s.Must(), "\nSKERRY_CONFIG=/dev/null\n") {
		t.Error("the program does not get SKERRY_CONFIG=/dev/null")
	}
	if strings.Contains("\n"+s.Must(), "\nSKERRY_BINARY=") {
		t.Error("the program gets SKERRY_BINARY, and would warn of it")
	}
}
