package skerry

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"
)

const (
	// programsName is a directory in Go's build cache, because the checkout may be read-only. It has a directory with
	// one program for each checkout and set of flags.
	programsName = "skerry-programs"
	// unusedMax is how long a program stays there after its last use.
	unusedMax = 24 * time.Hour
)

// build builds the module at root, and returns the path of the program. The test processes take turns, so only the
// first one links. For the others, the go command finds that the program is up to date.
func build(root string, env []string) (string, error) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "", fmt.Errorf("the flags of this test are unknown; set %s", binaryVariable)
	}
	cache, err := runGo(root, env, "env", "GOCACHE")
	if err != nil {
		return "", err
	}

	programs := filepath.Join(cache, programsName)
	lock, err := lockDirectory(programs)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }() // nothing was written
	if err := removeUnused(programs); err != nil {
		return "", err
	}

	// With its temporary files beside the program, the go command replaces the program by a rename. So running tests
	// never see a part of it. The new directory also records the use.
	key := sha256.Sum256(fmt.Append(nil, root, info.Settings))
	dir := filepath.Join(programs, fmt.Sprintf("%x", key[:8]))
	path, temporary := filepath.Join(dir, "skerry"), filepath.Join(dir, "tmp")
	if err := os.MkdirAll(temporary, 0o777); err != nil {
		return "", err
	}

	args := append([]string{"build", "-o", path}, buildFlags(info.Settings)...)
	_, err = runGo(root, append(env, "GOTMPDIR="+temporary), args...)
	return path, errors.Join(err, os.RemoveAll(temporary))
}

// buildFlags returns the flags with which the test was built, so that no package is compiled again. The go command
// finds GOFLAGS in the environment. Coverage is left out, because nothing would collect it.
func buildFlags(settings []debug.BuildSetting) []string {
	flags := []string{"-buildvcs=false", "-ldflags=-s -w"} // it needs no git, and links faster
	for _, s := range settings {
		switch s.Key {
		case "-asan", "-asmflags", "-gcflags", "-ldflags", "-msan", "-race", "-tags", "-trimpath":
			flags = append(flags, s.Key+"="+s.Value)
		}
	}
	return flags
}

// lockDirectory creates a directory if it is missing, and waits for its lock. Closing the file releases the lock.
func lockDirectory(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", dir, err), f.Close())
	}
	return f, nil
}

// removeUnused removes the programs that no test has used for unusedMax. The caller must hold the lock.
func removeUnused(programs string) error {
	entries, err := os.ReadDir(programs)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if time.Since(info.ModTime()) < unusedMax {
			continue
		}
		if err := os.RemoveAll(filepath.Join(programs, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

// runGo runs the go command, and returns its standard output.
func runGo(dir string, env []string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(env, "PWD="+dir), &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // it must not outlive the lock

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
