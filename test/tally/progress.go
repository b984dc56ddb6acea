package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// silenceMax is the longest time without output.
const silenceMax = 20 * time.Second

// lines writes whole texts to one writer, for several stages at once.
type lines struct {
	ended atomic.Int64 // tests of all stages

	mu      sync.Mutex // held for one write
	to      io.Writer
	written time.Time // of the last write
}

func (l *lines) printf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.to, format, args...)
	l.written = time.Now()
}

func (l *lines) silence() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.written)
}

// showProgress writes a line whenever nothing was written for silenceMax, until ctx ends.
func (l *lines) showProgress(ctx context.Context) {
	began := time.Now()
	for pause := silenceMax; wait.For(ctx, pause); pause = silenceMax - l.silence() {
		if l.silence() >= silenceMax {
			l.printf("... compiling and testing for %.0fs: %d tests done\n", time.Since(began).Seconds(), l.ended.Load())
		}
	}
}
