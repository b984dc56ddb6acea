package plane

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// shownMax is how much of the end of a log a failed test shows, in bytes.
const shownMax = 4 << 10

// thrifty lets Kubernetes' programs collect their garbage less often, so that they need less CPU.
const thrifty = "GOGC=400"

// A program is a process that ends with the test.
type program struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
}

func launch(t testing.TB, name string, args ...string) *program {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%v: make kube installs it", err)
	}
	log, err := os.CreateTemp(t.TempDir(), filepath.Base(name))
	if err != nil {
		t.Fatal(err)
	}
	p := &program{cmd: exec.Command(path, args...), done: make(chan struct{})}
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Env = append(os.Environ(), thrifty)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a test that panics cannot clean up
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the process
		defer close(p.done)
		_ = p.cmd.Wait() // it is killed; what went wrong before is in its log
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("log of %s:\n%s", name, text[max(0, len(text)-shownMax):])
		}
		_ = log.Close()
	})
	return p
}

func (p *program) kill() {
	_ = p.cmd.Process.Kill() // fails only when it has ended
	<-p.done
}
