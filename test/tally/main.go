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
	summary := flag.String("summary", "", "also write the last line to this `file`")
	atOnce := flag.Int("at-once", 2, "run at most `N` stages at the same time")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	out := &progressPrinter{to: os.Stdout}
	var progress sync.WaitGroup
	progress.Go(func() { out.showProgress(ctx) }) // ended by stop
	passed, failed := run(ctx, out, flag.Args(), *atOnce)
	stop()
	progress.Wait()
	line := fmt.Sprintf("%d passed, %d failed\n", passed, failed)
	if *summary != "" {
		if err := os.WriteFile(*summary, []byte(line), 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "write summary:", err)
			failed++
		}
	}
	fmt.Fprint(os.Stdout, line)
	if failed > 0 {
		os.Exit(1)
	}
}

// run runs the groups of stages one after another, with at most atOnce stages at the same time, and returns their sum.
// At the end it names all failures again, because the output of the stages is too long to search.
func run(ctx context.Context, out *progressPrinter, groups []string, atOnce int) (passed, failed int) {
	running := make(chan struct{}, max(1, atOnce)) // full: the next stage waits
	var failures []string
	for _, group := range groups {
		var wg sync.WaitGroup
		stages := strings.Split(group, "+")
		counts := make([]stageResult, len(stages))
		for i, name := range stages {
			running <- struct{}{}
			wg.Go(func() { // joined below
				counts[i] = stage(ctx, out, name)
				<-running
			})
		}
		wg.Wait()
		for i, c := range counts {
			passed += c.passed
			failed += c.failed
			if c.failed > 0 && len(c.failures) == 0 {
				c.failures = []string{"make " + stages[i]}
			}
			failures = append(failures, c.failures...)
		}
	}
	for _, f := range failures {
		out.printf("--- FAIL: %s\n", f)
	}
	return passed, failed
}

// program is what stages are run with: the make that runs tally, if one does.
func program() string { return cmp.Or(os.Getenv("MAKE"), "make") }
