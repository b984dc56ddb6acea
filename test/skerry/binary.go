package skerry

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// binaryVariable names the program to test.
const binaryVariable = "SKERRY_BINARY"

// shared is made when the process starts, because tests change its directory and its environment.
var shared = newProgram() //nolint:gochecknoglobals // all tests of a process use one program

// Binary returns the path of the program to test. SKERRY_BINARY names it, absolutely or from the root of the module.
// Without that variable, Binary builds the program from the present sources, with the flags of the test.
//
// Go does not reuse a cached result of a package whose tests call Binary.
func Binary(t testing.TB) string {
	t.Helper()
	hideBinaryVariable()
	path, err := shared.path()
	if err != nil {
		t.Fatalf("the program to test: %v", err)
	}

	if err := bypassTestCache(shared.root); err != nil {
		t.Fatalf("bypass the test cache: %v", err)
	}
	return path
}

// A program is the executable that the tests start. It is safe for concurrent use.
type program struct {
	root string                 // of the module
	path func() (string, error) // the first call finds or builds the file
}

func newProgram() program {
	named, env := os.Getenv(binaryVariable), os.Environ()
	root, err := moduleRoot()

	return program{root: root, path: sync.OnceValues(func() (string, error) {
		if err != nil {
			return "", err
		}
		if named == "" {
			return build(root, env)
		}

		if !filepath.IsAbs(named) {
			named = filepath.Join(root, named)
		}
		if _, err := os.Stat(named); err != nil {
			return "", fmt.Errorf("%s: %w", binaryVariable, err)
		}
		return named, nil
	})}
}

// Isolate keeps this process and its children away from /etc/skerry, which belongs to a registry of this machine. Call
// it in TestMain if the tests run commands by other means than a [Server].
func Isolate() {
	hideBinaryVariable()
	_ = os.Setenv("SKERRY_CONFIG", os.DevNull) // the name and the value are valid
}

// hideBinaryVariable removes the variable from this process, because Skerry warns of unknown variables with its prefix.
func hideBinaryVariable() {
	_ = os.Unsetenv(binaryVariable) // never fails on Linux
}

// bypassTestCache keeps the go command from reusing the result of this process. That result depends on the program and
// its sources, which the test does not import.
//
// The go command reuses a result only if each file that the test has examined is unchanged. It ignores a file unless
// the path begins with the root of the module. So this function examines /proc/self, which is another directory for
// each go command, by a path such as /src/skerry/../../proc/self.
func bypassTestCache(root string) error {
	resolved, err := filepath.EvalSymlinks(root)
	if err != nil {
		return err
	}
	_, err = os.Stat(root + strings.Repeat("/..", strings.Count(resolved, "/")) + "/proc/self")
	return err
}

// ModuleRoot returns the directory of the nearest go.mod above the working directory.
func ModuleRoot(t testing.TB) string {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func moduleRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("no go.mod above %s", start)
}
