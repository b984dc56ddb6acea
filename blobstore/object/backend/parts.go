package backend

import (
	"context"
	"io"
)

// A PartWriter is the writer of a store that limits the number of parts in a blob. The caller chooses their sizes.
type PartWriter interface {
	// WritePart sends the next part without keeping it in memory. It may read the part several times.
	WritePart(part *io.SectionReader) error
}

type progressKey struct{}

// WithProgress returns a context for which [ReportProgress] calls advanced, possibly concurrently.
func WithProgress(ctx context.Context, advanced func()) context.Context {
	return context.WithValue(ctx, progressKey{}, advanced)
}

// ReportProgress restarts the timeout of a Move. A driver must call it whenever the store has copied more bytes.
func ReportProgress(ctx context.Context) {
	if advanced, ok := ctx.Value(progressKey{}).(func()); ok {
		advanced()
	}
}
