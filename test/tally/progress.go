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

// progressPrinter writes whole texts to one writer, for several stages at once.
type progressPrinter struct {
	ended atomic.Int64 // tests of all stages

	mu      sync.Mutex // held for one write
	to      io.Writer
	written time.Time // of the last write
}

func (p *progressPrinter) printf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.to, format, args...)
	p.written = time.Now()
}

func (p *progressPrinter) silence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.written)
}

// showProgress writes a line whenever nothing was written for silenceMax, until ctx ends.
func (p *progressPrinter) showProgress(ctx context.Context) {
	began := time.Now()
	for pause := silenceMax; wait.For(ctx, pause); pause = silenceMax - p.silence() {
		if p.silence() >= silenceMax {
			p.printf("... compiling and testing for %.0fs: %d tests done\n", time.Since(began).Seconds(), p.ended.Load())
		}
	}
}
