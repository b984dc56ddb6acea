//go:build laptop

package laptop

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// A computer runs the program on one system. It has a working directory and a removable disk.
type computer struct {
	program []string // the words that start the program
	env     []string
	work    string // the working directory, as the test names it
	disk    string // the removable disk, as the test names it

	drive     string // the removable disk, as the program names it, without a last separator
	separator string
}

func newLinux(t *testing.T) *computer {
	t.Helper()
	disk := newDisk(t)
	return &computer{
		program: []string{skerry.Binary(t)},
		env:     []string{"HOME=" + t.TempDir(), "SKERRY_CONFIG=" + os.DevNull},
		work:    t.TempDir(), disk: disk, drive: disk, separator: "/",
	}
}

// newDisk mounts an empty file system, which [computer.resize] can make full.
func newDisk(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+ample))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

// ample is a size of the disk that suffices for each test.
const ample = "256m"

// resize sets the size of the disk, such as "8m".
func (c *computer) resize(t *testing.T, size string) {
	t.Helper()
	must(t, syscall.Mount("", c.disk, "", syscall.MS_REMOUNT, "size="+size))
}

// eraseDisk removes all files from the disk, and restores its size.
func (c *computer) eraseDisk(t *testing.T) {
	t.Helper()
	entries, err := os.ReadDir(c.disk)
	must(t, err)
	for _, entry := range entries {
		must(t, os.RemoveAll(filepath.Join(c.disk, entry.Name())))
	}
	c.resize(t, ample)
}

// onDisk returns the program's name for a path on the disk.
func (c *computer) onDisk(elements ...string) string {
	return c.drive + c.separator + strings.Join(elements, c.separator)
}

// write creates a file below the working directory.
func (c *computer) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(c.work, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// A process is one run of the program.
type process struct {
	cmd    *exec.Cmd
	output bytes.Buffer
}

func (c *computer) start(t *testing.T, args ...string) *process {
	t.Helper()
	p := &process{cmd: exec.CommandContext(t.Context(), c.program[0], slices.Concat(c.program[1:], args)...)}
	p.cmd.Dir, p.cmd.Env = c.work, c.env
	p.cmd.Stdout, p.cmd.Stderr = &p.output, &p.output
	p.cmd.WaitDelay = time.Second // a service of wine can inherit the output
	must(t, p.cmd.Start())
	return p
}

// expect waits for the process, and returns its output. It fails the test unless the process exits with code, and has
// printed each phrase.
func (p *process) expect(t *testing.T, code int, phrases ...string) string {
	t.Helper()
	err := p.cmd.Wait()
	output := p.output.String()
	if got := p.cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%q: exit code %d, want %d: %v\n%s", p.cmd.Args, got, code, err, output)
	}

	for _, phrase := range phrases {
		if !strings.Contains(output, phrase) {
			t.Errorf("%q does not print %q:\n%s", p.cmd.Args, phrase, output)
		}
	}
	return output
}

// run runs a command that must succeed, and returns its output.
func (c *computer) run(t *testing.T, args ...string) string {
	t.Helper()
	return c.start(t, args...).expect(t, 0)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
