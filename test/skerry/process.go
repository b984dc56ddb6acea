package skerry

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"skerry.dev/skerry/test/clock"
)

// logMax is how much of the end of a process's log is kept.
const logMax = 1 << 20

// lastWords is how long the log is still read after the process has ended.
const lastWords = time.Second

// serving matches the log line that has the server's address.
var serving = regexp.MustCompile(`\bmsg="?serving"?\s.*\baddr=(\S+)`)

// alarm matches the log lines that report corrupt metadata or a corrupt log.
var alarm = regexp.MustCompile(`msg="[^"]*\b(metadata|spare copy|log|vote)\b[^"]* (corrupt|repaired|differs)`)

// unrepaired is in the log of a process that does not start to serve, because its metadata is corrupt.
const unrepaired = `msg="cannot repair metadata yet"`

// A process is one run of the program.
type process struct {
	cmd  *exec.Cmd
	addr chan string   // receives the address once, when the process serves
	done chan struct{} // closed when it has ended and err is set
	err  error         // the result of cmd.Wait
	log  logTail

	alarm atomic.Pointer[string] // the first report of corruption
	stuck chan struct{}          // has a value after a repair has failed
}

// launch starts the program and follows its log.
func launch(o Options) (*process, error) {
	mode := "self"
	if o.Plain {
		mode = "off"
	}
	args := []string{"serve", "--data", o.Data, "--listen", o.Listen, "--tls", mode}
	if !o.OwnDisk {
		args = append(args, "--disk-soft", "100", "--disk-high", "100", "--disk-critical", "100")
	}
	args = append(args, o.Args...)
	p := &process{
		cmd:  exec.Command(o.Binary, args...),
		addr: make(chan string, 1), done: make(chan struct{}), stuck: make(chan struct{}, 1),
	}
	p.cmd.Env = environment(o.Env...)
	// Kill the child with its parent, because a test that panics or times out cannot clean up.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: o.OwnCPU}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p.cmd.Stdout, p.cmd.Stderr = w, w
	if o.Ahead == 0 {
		err = p.cmd.Start()
	} else {
		err = clock.Start(p.cmd, o.Ahead)
	}
	_ = w.Close() // the child has its own descriptor
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	read := make(chan struct{})
	go func() { // ends with the process
		defer close(read)
		p.follow(r)
	}()
	go func() { // ends with the process
		p.err = p.cmd.Wait()
		// The last output is still in the pipe. The deadline stops the read if a child of the process keeps the pipe open.
		_ = r.SetReadDeadline(time.Now().Add(lastWords))
		<-read
		_ = r.Close()
		close(p.done)
	}()
	return p, nil
}

// environment returns the variables for a run of the program. Unless extra names a configuration file, the program
// reads none, because /etc/skerry belongs to a registry of this machine.
func environment(extra ...string) []string {
	hideBinaryVariable()
	return slices.Concat(os.Environ(), []string{"SKERRY_CONFIG=" + os.DevNull}, extra)
}

// follow stores the log, and finds the server's address in it.
func (p *process) follow(r io.Reader) {
	told := false
	in := bufio.NewReader(r)
	for {
		line, err := in.ReadString('\n')
		p.log.add(line)
		if m := serving.FindStringSubmatch(line); m != nil && !told {
			told = true
			p.addr <- m[1]
		}
		if !strings.Contains(line, "level=INFO") && alarm.MatchString(line) {
			p.alarm.CompareAndSwap(nil, &line)
		}
		if strings.Contains(line, unrepaired) && len(p.stuck) == 0 {
			p.stuck <- struct{}{}
		}
		if err != nil {
			return
		}
	}
}

// address waits until the process logs the address at which it serves.
func (p *process) address(patience time.Duration) (string, error) {
	select {
	case addr := <-p.addr:
		return addr, nil
	case <-p.done:
		return "", fmt.Errorf("ended before it served: %w\n%s", p.err, &p.log)
	case <-p.stuck:
		return "", fmt.Errorf("cannot repair its metadata\n%s", &p.log)
	case <-time.After(patience):
		return "", fmt.Errorf("does not serve after %s\n%s", patience, &p.log)
	}
}

// terminate sends SIGTERM, and waits for the process to exit. It kills the process if that takes longer than patience.
func (p *process) terminate(patience time.Duration) error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.done:
		return p.err
	case <-time.After(patience):
		p.kill()
		return fmt.Errorf("still runs %s after SIGTERM", patience)
	}
}

// kill sends SIGKILL, unless the process has ended, and reaps it.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // fails only when it has ended
	<-p.done
}

// A logTail keeps the end of a growing text. It is safe for concurrent use.
type logTail struct {
	mu   sync.Mutex // guards text; held for one copy
	text []byte
}

func (t *logTail) add(s string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, s...)
	if len(t.text) > 2*logMax {
		t.text = append(t.text[:0], t.text[len(t.text)-logMax:]...)
	}
}

// String returns the text that is kept.
func (t *logTail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}
