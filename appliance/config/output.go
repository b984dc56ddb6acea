package config

import (
	"log/slog"

	"skerry.dev/skerry/blobstore/stall"
)

// An Output is the queue in front of the log output of the process. Audit records have their own lane in it. The zero
// value stands for a logger without a queue.
type Output struct {
	Lines, Records *stall.Lane
	Audit          *slog.Logger // writes to Records
}

// Blocked reports whether the output takes no lines, or too few.
func (o Output) Blocked() bool { return o.Lines != nil && (o.Lines.Blocked() || o.Records.Blocked()) }
