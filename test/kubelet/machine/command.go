package machine

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// patience limits each command and each wait. It is long, because several clusters share the CPU.
const patience = 5 * time.Minute

// Command returns a command that runs a bash script on the machine as root, in [Machine.Home]. The script ends at its
// first failure, also within a pipeline. Its kubectl is an administrator of the cluster.
func (m *Machine) Command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", m.pid, "--net", "--mount", "--uts", "--ipc", "--pid",
		"--wdns="+m.Home, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Env = m.environment()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// Try runs a script as [Machine.Command] does, and returns its standard output without surrounding space. If the script
// fails, the error has the script and both of its outputs, and wraps an *exec.ExitError.
func (m *Machine) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var out, problems bytes.Buffer
	cmd := m.Command(ctx, script)
	cmd.Stdout, cmd.Stderr = &out, &problems
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, &out, &problems)
	}
	return strings.TrimSpace(out.String()), err
}

// Run is like [Machine.Try], but fails the test if the script fails.
func (m *Machine) Run(t testing.TB, script string) string {
	t.Helper()
	out, err := m.Try(script)
	check(t, err)
	return out
}

// Fail runs a script that must fail, and returns both of its outputs.
func (m *Machine) Fail(t testing.TB, script string) string {
	t.Helper()
	out, err := m.Try("exec 2>&1\n" + script)
	if err == nil {
		t.Fatalf("%s: succeeded, want a failure:\n%s", script, out)
	}
	return out
}

// Serve runs a script in the background until the test ends. A failed test shows the end of the log with this name.
func (m *Machine) Serve(t testing.TB, name, script string) {
	t.Helper()
	cmd := m.Command(t.Context(), fmt.Sprintf("exec >>%s 2>&1\n%s", m.file("log", name+".log"), script))
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
}

// Apply applies documents in YAML or JSON.
func (m *Machine) Apply(t testing.TB, documents string) {
	t.Helper()
	m.Run(t, "kubectl apply --filename - <<'DOCUMENTS'\n"+documents+"\nDOCUMENTS")
}

// Terminal runs a script at a terminal, and returns all that the terminal shows. The error is not nil if the script
// fails. The dialog has pairs of a prompt and an answer: after each prompt, Terminal types the answer and Enter.
func (m *Machine) Terminal(t testing.TB, script string, dialog ...string) (string, error) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(t, err)
	defer keyboard.Close()
	check(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	check(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := m.Command(ctx, script)
	cmd.Stdin = terminal
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	err = cmd.Start()
	check(t, terminal.Close())
	check(t, err)
	var shown []byte
	for answered, buf := 0, make([]byte, 32<<10); ; {
		n, err := keyboard.Read(buf)
		shown = append(shown, buf[:n]...)
		if err != nil { // the script has closed the terminal
			return string(shown), cmd.Wait()
		}
		if len(dialog) >= 2 && bytes.Contains(shown[answered:], []byte(dialog[0])) {
			_, err := keyboard.WriteString(dialog[1] + "\n")
			check(t, err)
			answered, dialog = len(shown), dialog[2:]
		}
	}
}

// Await repeats a script until it succeeds and its standard output contains want. It returns that output.
func (m *Machine) Await(t testing.TB, script, want string) (out string) {
	t.Helper()
	Await(t, fmt.Sprintf("the output has %q", want), func() (err error) {
		if out, err = m.Try(script); err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("%s:\n%s", script, out)
		}
		return err
	})
	return out
}

// Await calls try until it returns nil. It fails the test with the last error after five minutes.
func Await(t testing.TB, what string, try func() error) {
	t.Helper()
	await.Within(patience).WithBackoff().Success(t, what, try)
}

// Manual returns the first block of commands in a page of appliance/doc that contains text. A block is a run of lines
// that are indented by four or more spaces. Manual removes the indentation of the first line from all lines.
func Manual(t testing.TB, page, text string) string {
	t.Helper()
	all, err := os.ReadFile(filepath.Join(skerry.ModuleRoot(t), "appliance", "doc", page))
	check(t, err)
	for block := range strings.SplitSeq(string(all), "\n\n") {
		indent := block[:len(block)-len(strings.TrimLeft(block, " "))]
		if len(indent) >= 4 && strings.Contains(block, text) {
			return strings.TrimSpace(strings.ReplaceAll(block, "\n"+indent, "\n"))
		}
	}
	t.Fatalf("%s has no commands with %q", page, text)
	return ""
}
