package chart

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/plain"
)

// Command is the only argument of the process that renders a chart.
const Command = "internal-render-chart"

// Limits of one chart. kube-prometheus-stack, one of the largest, takes about 1 s of CPU and 100 MB.
const (
	timeMax          = 2 * time.Minute
	memoryBytesMax   = 1 << 30
	renderedBytesMax = 64 << 20
)

// A Request names a chart, and has the options of helm template.
type Request struct {
	Path        string         // of a directory or an archive
	Archive     []byte         // the chart itself, if Path is empty
	ValuesFiles []string       // a later file overrides an earlier one
	Values      map[string]any // override the files
	KubeVersion string         // "" means the version that Helm assumes
	APIVersions []string       // that the cluster has in addition to those of Kubernetes
}

// A Result is a rendered chart.
type Result struct {
	Package
	Manifests   map[string]string // by the path of the template, with hooks and tests
	Annotations map[string]string // of Chart.yaml
}

// A processOutput is the output of the process.
type processOutput struct {
	Result Result
	Error  string
}

// Render renders a chart in a process of its own. It returns [plain.ErrLimit] if the chart takes too much time or
// memory.
func Render(ctx context.Context, q Request) (Result, error) {
	return q.within(ctx, timeMax, memoryBytesMax)
}

func (q Request) within(ctx context.Context, duration time.Duration, memoryBytes int) (Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ctx, cancel := context.WithTimeoutCause(ctx, duration, plain.Limitf("rendering is over the limit of %s", duration))
	defer cancel()
	in, err := json.Marshal(q)
	if err != nil {
		return Result{}, fmt.Errorf("values: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return Result{}, err
	}
	var out bytes.Buffer
	var log logTail
	cmd := exec.CommandContext(ctx, program, Command)
	cmd.Env = []string{"GOMEMLIMIT=" + strconv.Itoa(memoryBytes/2), "GOTRACEBACK=none", fips.WorkerVariable()}
	cmd.Stdin = bytes.NewReader(in)
	cmd.Stdout = &out
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		return Result{}, fmt.Errorf("start a process for rendering: %w", err)
	}
	go func() { // ends when within returns
		if outgrows(ctx, cmd.Process.Pid, memoryBytes) {
			stop(plain.Limitf("rendering is over the limit of %s of memory", plain.Bytes(memoryBytes)))
		}
	}()
	err = cmd.Wait()
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	} else if err != nil {
		return Result{}, fmt.Errorf("rendering has crashed (%w): %s", err, log.cause())
	}
	var a processOutput
	if err := json.Unmarshal(out.Bytes(), &a); err != nil {
		return Result{}, fmt.Errorf("read the rendered chart: %w", err)
	}
	if a.Error != "" {
		return Result{}, errors.New(a.Error)
	}
	return a.Result, nil
}

// outgrows returns true as soon as a process has more resident memory than bytesMax, and false when ctx ends. A limit
// of the kernel does not fit, because Go reserves far more addresses than it uses.
func outgrows(ctx context.Context, pid, bytesMax int) bool {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
		var pages, resident int
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)) // the process may have ended
		if _, err := fmt.Sscan(string(text), &pages, &resident); err == nil && resident > bytesMax/os.Getpagesize() {
			return true
		}
	}
}

// A logTail keeps the end of the log of the process.
type logTail []byte

func (t *logTail) Write(p []byte) (int, error) {
	const bytesMax = 64 << 10
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-bytesMax):]
	return len(p), nil
}

// cause returns the line with which Go has ended the process, or else the last line.
func (t *logTail) cause() (line string) {
	for line = range strings.Lines(string(*t)) {
		if strings.HasPrefix(line, "fatal error: ") || strings.HasPrefix(line, "panic: ") {
			break
		}
	}
	return fmt.Sprintf("%.300s", strings.TrimSpace(line))
}

// Main is the process that [Render] starts. It reads a request, writes the answer, and returns the exit code.
func Main(in io.Reader, out io.Writer) int {
	// The kernel ends the process if its parent was killed. Without this limit, the parent's limit still holds.
	seconds := uint64(timeMax.Seconds()) * 8
	_ = syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: seconds, Max: seconds})
	var q Request
	var a processOutput
	err := json.NewDecoder(in).Decode(&q)
	if err == nil {
		a.Result, err = q.render(context.Background())
	}
	if err != nil {
		a = processOutput{Error: fmt.Sprintf("%.2000s", err)}
	}
	if json.NewEncoder(out).Encode(a) != nil {
		return 1
	}
	return 0
}
