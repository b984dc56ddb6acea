package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
)

func main() {
	file := flag.String("summary", "", "also write the summary to this `file`")
	atOnce := flag.Int("at-once", 2, "run at most `N` stages at the same time")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	out := &progressPrinter{to: os.Stdout}
	var progress sync.WaitGroup
	progress.Go(func() { out.showProgress(ctx) }) // ended by stop
	results := run(ctx, out, flag.Args(), *atOnce)
	stop()
	progress.Wait()
	_, failed := results.sum()
	if *file != "" {
		if err := os.WriteFile(*file, []byte(results.String()), 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "write summary:", err)
			failed++
		}
	}
	fmt.Fprint(os.Stdout, results)
	if failed > 0 {
		os.Exit(1)
	}
}

// run runs the groups of stages one after another, with at most atOnce stages at the same time.
func run(ctx context.Context, out *progressPrinter, groups []string, atOnce int) summary {
	running := make(chan struct{}, max(1, atOnce)) // full: the next stage waits
	var all summary
	for _, group := range groups {
		var wg sync.WaitGroup
		stages := strings.Split(group, "+")
		results := make([]stageResult, len(stages))
		for i, name := range stages {
			running <- struct{}{}
			wg.Go(func() { // joined below
				results[i] = stage(ctx, out, name)
				<-running
			})
		}
		wg.Wait()
		all = append(all, results...)
	}
	return all
}

// program is what stages are run with: the make that runs tally, if one does.
func program() string { return cmp.Or(os.Getenv("MAKE"), "make") }
