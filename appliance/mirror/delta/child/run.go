package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
)

// ErrLayer is returned if the file of a layer does not match its digest.
var ErrLayer = errors.New("the layer on this disk is corrupt")

// A Layer is the open file of a layer.
type Layer struct {
	File   *os.File
	Digest digest.Digest
	Size   int64
}

// limits are the limits of one process.
type limits struct {
	cpu    time.Duration
	memory int64 // resident, in bytes
	output int64
	yields bool // see yield
}

const (
	// memoryMax is the resident memory at which a process is killed. memorySoft is the goal of its garbage collector.
	memoryMax  = 512 << 20
	memorySoft = "170MiB"
	// starvedMax is how much longer than its CPU time a process may take. A busy machine gives it nearly no time.
	starvedMax = 10 * time.Minute
	watchEvery = 25 * time.Millisecond
)

// limitsFor returns the limits for a layer of that size. The slowest pair that was measured needs 0.25 s for each MB.
func limitsFor(size, output int64) limits {
	return limits{cpu: 10*time.Second + 2*time.Microsecond*time.Duration(size), memory: memoryMax, output: output}
}

// Make is [delta.Make] in a process. It also returns the CPU time. Besides the errors of package delta, it may return
// [ErrLayer]. It returns [delta.ErrLimit] if the process has reached a limit.
func Make(ctx context.Context, out io.Writer, old, layer Layer) (time.Duration, error) {
	l := limitsFor(max(old.Size, layer.Size), layer.Size)
	l.yields = true
	return l.run(ctx, out, []*os.File{old.File, layer.File}, taskMake, old.Digest.String(), layer.Digest.String())
}

// Apply is like [Make], for [delta.Apply]. It reads the delta from the present offset of its file. If a client waits
// for the layer, awaited must be true. The process then keeps the usual priority, so that busy cores do not starve it.
func Apply(ctx context.Context, out io.Writer, old Layer, d *os.File, size int64, awaited bool) (time.Duration, error) {
	task := taskApply
	if awaited {
		task = taskAwaited
	}
	return limitsFor(max(old.Size, size), size).run(ctx, out, []*os.File{old.File, d},
		task, old.Digest.String(), strconv.FormatInt(size, 10))
}

// run runs one process to its end.
func (l limits) run(ctx context.Context, out io.Writer, files []*os.File, args ...string) (time.Duration, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ctx, cancel := context.WithTimeoutCause(ctx, l.cpu+starvedMax, errors.New("the machine is too busy for deltas"))
	defer cancel()
	// This is the running program, with the same format, even after an upgrade has replaced its file.
	cmd := exec.CommandContext(ctx, "/proc/self/exe", append([]string{Command}, args...)...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = []string{"GOMEMLIMIT=" + memorySoft, "GOMAXPROCS=1", "GOTRACEBACK=none"}
	var said firstLine
	cmd.ExtraFiles = files
	cmd.Stdout = &limitedWriter{out, l.output, stop}
	cmd.Stderr = &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the kernel sends Pdeathsig when the starting thread ends
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start a process for a delta: %w", err)
	}
	go func() { stop(l.watch(ctx, cmd.Process.Pid)) }() // ends when run returns
	if l.yields {
		go yield(ctx, cmd.Process.Signal, ownLoad())
	}
	err := cmd.Wait()
	if cmd.ProcessState == nil {
		return 0, err
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	switch cause := causes()[cmd.ProcessState.ExitCode()]; {
	case ctx.Err() != nil:
		return cpu, context.Cause(ctx)
	case cause != nil:
		return cpu, cause
	case err != nil:
		return cpu, fmt.Errorf("the process for a delta has failed: %s", strings.TrimSuffix(err.Error()+": "+said.line, ": "))
	}
	return cpu, nil
}

// watch returns an error as soon as a process is over a limit, or when ctx ends. The kernel's limits do not fit: Go
// reserves far more addresses than it uses, and the systemd unit forbids setrlimit.
func (l limits) watch(ctx context.Context, pid int) error {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		switch cpu, memory := usage(pid); {
		case memory > l.memory:
			return fmt.Errorf("more than %d MiB of memory: %w", l.memory>>20, delta.ErrLimit)
		case cpu > l.cpu:
			return fmt.Errorf("more than %v of CPU time: %w", l.cpu.Round(time.Second), delta.ErrLimit)
		}
	}
}

// usage returns the CPU time and the resident memory of a process, or zeros if it has ended.
func usage(pid int) (cpu time.Duration, memory int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	field := func(number int) (n int64) { // as in proc_pid_stat(5)
		if number-3 < len(fields) {
			n, _ = strconv.ParseInt(fields[number-3], 10, 64)
		}
		return n
	}
	return time.Duration(field(14)+field(15)) * 10 * time.Millisecond, field(24) * int64(os.Getpagesize())
}

// A limitedWriter stops the process if it writes too much, or if writing fails.
type limitedWriter struct {
	to   io.Writer
	left int64
	stop func(error)
}

func (w *limitedWriter) Write(p []byte) (n int, err error) {
	if w.left -= int64(len(p)); w.left < 0 {
		err = fmt.Errorf("more bytes than the layer has: %w", delta.ErrLimit)
	} else {
		n, err = w.to.Write(p)
	}
	if err != nil {
		w.stop(err)
	}
	return n, err
}

// A firstLine keeps the beginning of what a process says.
type firstLine struct{ line string }

func (f *firstLine) Write(p []byte) (int, error) {
	if f.line == "" {
		f.line, _, _ = strings.Cut(string(p[:min(len(p), 300)]), "\n")
	}
	return len(p), nil
}
