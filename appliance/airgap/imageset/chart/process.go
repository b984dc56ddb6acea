package chart

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/process"
)

// Command is the only argument of the process that renders a chart.
const Command = "internal-render-chart"

// Limits of one chart. kube-prometheus-stack, one of the largest, takes about 1 s of CPU and 100 MB.
const (
	timeMax          = 2 * time.Minute
	memoryBytesMin   = 32 << 20 // enough for a small chart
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
	Assumptions Assumptions
	Manifests   map[string]string // by the path of the template, with hooks and tests
	Annotations map[string]string // of Chart.yaml
}

// A processOutput is the output of the process.
type processOutput struct {
	Result Result
	Error  string
}

// Render renders a chart in a process of its own. It returns [plain.ErrLimit] if the chart takes too much time or
// memory, and [process.ErrMemory] if the machine lacks memory.
func Render(ctx context.Context, q Request) (Result, error) {
	return q.within(ctx, timeMax, memoryBytesMax)
}

func (q Request) within(ctx context.Context, duration time.Duration, memoryBytes int) (Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, duration, plain.Limitf("rendering is over the limit of %s", duration))
	defer cancel()
	in, err := json.Marshal(q)
	if err != nil {
		return Result{}, fmt.Errorf("values: %w", err)
	}
	var out bytes.Buffer
	var log logTail
	job := process.Job{
		Args: []string{Command}, Log: &log, CPU: time.Hour, // ctx ends earlier
		Memory: process.Memory{Need: memoryBytesMin, Goal: int64(memoryBytes / 2), Max: int64(memoryBytes)},
		Input: func(_ context.Context, w io.Writer) error {
			_, err := w.Write(in)
			return err
		},
		Output: func(r io.Reader) error {
			_, err := out.ReadFrom(r)
			return err
		},
	}
	_, err = job.Run(ctx)
	switch exit, crashed := errors.AsType[*process.ExitError](err); {
	case ctx.Err() != nil:
		return Result{}, context.Cause(ctx)
	case crashed:
		return Result{}, fmt.Errorf("rendering has crashed (%s): %s", exit.Status, log.cause())
	case errors.Is(err, plain.ErrLimit):
		return Result{}, plain.Limitf("rendering is over the limit of %s of memory", plain.Bytes(memoryBytes))
	case err != nil:
		return Result{}, fmt.Errorf("render the chart: %w", err)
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
	process.Demote(true)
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
