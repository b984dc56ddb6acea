package child

import (
	"context"
	"io"
	"io/fs"
	"time"
)

// RunWithin runs a process with other limits.
func RunWithin(ctx context.Context, cpu time.Duration, memory, output int64, out io.Writer, args ...string) error {
	_, err := limits{cpu: cpu, memory: memory, output: output}.run(ctx, out, nil, args...)
	return err
}

// FreeMemory returns the free memory of a machine with these files.
func FreeMemory(root fs.FS) int64 { return freeMemory(root) }
