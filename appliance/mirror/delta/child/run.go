package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/process"
)

// ErrLayer is returned if the file of a layer does not match its digest.
var ErrLayer = errors.New("the layer on this disk is corrupt")

// These are the [process.Memory.Need] of both tasks. ADR 218 has the measurements.
const (
	MakeMemory  = 192 << 20
	ApplyMemory = 128 << 20
)

// A Process starts a process for each task.
type Process struct{ Machine process.Machine }

// A Layer is the open file of a layer.
type Layer struct {
	File   *os.File
	Digest digest.Digest
	Size   int64
}

// jobFor returns the job for a layer of that size. The slowest pair that was measured needs 0.25 s for each MB.
func (p Process) jobFor(size, need int64, files []*os.File, args ...string) process.Job {
	return process.Job{
		Args: append([]string{Command}, args...), Files: files, Machine: p.Machine,
		CPU:    10*time.Second + 2*time.Microsecond*time.Duration(size),
		Memory: process.Memory{Need: need, Goal: 170 << 20, Max: process.MemoryMax},
	}
}

// Make is [delta.Make] in a process. It also returns the CPU time. Besides the errors of package delta, it may return
// [ErrLayer] or [process.ErrMemory]. It returns [delta.ErrLimit] if the process has reached a limit.
func (p Process) Make(ctx context.Context, out io.Writer, old, layer Layer) (time.Duration, error) {
	files := []*os.File{old.File, layer.File}
	job := p.jobFor(max(old.Size, layer.Size), MakeMemory, files, taskMake, old.Digest.String(), layer.Digest.String())
	job.Yields = true
	return run(ctx, job, out, layer.Size)
}

// Apply is like Make, for [delta.Apply]. It reads the delta from the present offset of its file. If a client waits
// for the layer, awaited must be true. The process then keeps the usual priority, so that busy cores do not starve it.
func (p Process) Apply(
	ctx context.Context, out io.Writer, old Layer, d *os.File, size int64, awaited bool,
) (time.Duration, error) {
	task := taskApply
	if awaited {
		task = taskAwaited
	}
	files := []*os.File{old.File, d}
	job := p.jobFor(max(old.Size, size), ApplyMemory, files, task, old.Digest.String(), strconv.FormatInt(size, 10))
	return run(ctx, job, out, size)
}

// run runs a process that may write size bytes.
func run(ctx context.Context, job process.Job, out io.Writer, size int64) (time.Duration, error) {
	job.Output = func(r io.Reader) error {
		if _, err := io.Copy(out, io.LimitReader(r, size)); err != nil {
			return err
		}
		if more, _ := io.CopyN(io.Discard, r, 1); more > 0 {
			return plain.Limitf("more bytes than the layer has")
		}
		return nil
	}
	cpu, err := job.Run(ctx)
	if exit, failed := errors.AsType[*process.ExitError](err); failed && causes()[exit.Code] != nil {
		return cpu, causes()[exit.Code]
	}
	if errors.Is(err, plain.ErrLimit) {
		return cpu, fmt.Errorf("%w: %w", err, delta.ErrLimit)
	}
	return cpu, err
}
