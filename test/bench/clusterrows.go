package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// A clusterBench is one run of three nodes beside one.
type clusterBench struct {
	opts     Options
	program  string
	dir      string
	progress io.Writer
	rows     []clusterRow
	trios    int
	stamp    uint64 // of the last large blob: no two are alike
}

// A clusterRow is one line of the table.
type clusterRow struct {
	what, one, three string
	bound            string // what the figures hang on
}

// row notes a row, and says it to whoever waits.
func (b *clusterBench) row(what, one, three, bound string) {
	b.rows = append(b.rows, clusterRow{what, one, three, bound})
	fmt.Fprintf(b.progress, "%-52s %-38s %s; %s\n", what, one, three, bound)
}

// table prints all rows as Markdown.
func (b *clusterBench) table(w io.Writer) error {
	_, err := fmt.Fprint(w, "| What | one node | three nodes | bounded by |\n|---|---|---|---|\n")
	for _, r := range b.rows {
		if err == nil {
			_, err = fmt.Fprintf(w, "| %s | %s | %s | %s |\n", r.what, r.one, r.three, r.bound)
		}
	}
	return err
}

// withServers runs f with one node, which is alone, and three, over empty directories.
func (b *clusterBench) withServers(ctx context.Context, f func(one *Server, three *Trio) error) error {
	return b.withProgram(ctx, b.program, f)
}

func (b *clusterBench) withProgram(ctx context.Context, program string, f func(*Server, *Trio) error) (err error) {
	b.trios++
	dir := filepath.Join(b.dir, fmt.Sprint(b.trios))
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	one, err := start(ctx, skerryKind(program), filepath.Join(dir, "one"), clientOptions{TLS: true, Large: true})
	if err != nil {
		return err
	}
	defer one.kill()
	three, err := startTrio(ctx, program, dir)
	if err != nil {
		return err
	}
	defer three.stop()
	return f(one, three)
}

// A workCost is what some work cost all servers together.
type workCost struct {
	ops       int
	wall, cpu time.Duration
	latencies []time.Duration // sorted
}

// spend does work and notes what CPU the servers used for it, and in the time after.
func spend(ctx context.Context, servers []*Server, work func() ([]time.Duration, error)) (t workCost, err error) {
	before, err := cpuOf(servers)
	if err != nil {
		return t, err
	}
	begun := time.Now()
	t.latencies, err = work()
	t.wall = time.Since(begun)
	if err != nil {
		return t, err
	}
	if err := rest(ctx, settle); err != nil {
		return t, err
	}
	after, err := cpuOf(servers)
	slices.Sort(t.latencies)
	t.ops, t.cpu = len(t.latencies), after-before
	return t, err
}

func cpuOf(servers []*Server) (sum time.Duration, err error) {
	for _, s := range servers {
		d, err := cpuTime(s.pid)
		if err != nil {
			return 0, err
		}
		sum += d
	}
	return sum, nil
}

// add adds another turn of the same work.
func (c *workCost) add(more workCost) {
	c.ops = c.ops + more.ops
	c.wall = c.wall + more.wall
	c.cpu = c.cpu + more.cpu
	c.latencies = append(c.latencies, more.latencies...)
	slices.Sort(c.latencies)
}

// cpuPerOp is the CPU of an operation, in seconds, and opsPerSecond how many there were in a second.
func (c workCost) cpuPerOp() float64     { return c.cpu.Seconds() / float64(max(1, c.ops)) }
func (c workCost) opsPerSecond() float64 { return float64(c.ops) / c.wall.Seconds() }

// formatRate formats the cost of many operations.
func (c workCost) formatRate() string {
	return fmt.Sprintf("%.0f/s, p50 %s, p99 %s, CPU %s each", c.opsPerSecond(),
		short(percentile(c.latencies, 50)), short(percentile(c.latencies, 99)), short(c.cpu/time.Duration(max(1, c.ops))))
}

// formatSingle formats the cost of one.
func (c workCost) formatSingle() string {
	return fmt.Sprintf("%s, CPU %s", short(c.wall), short(c.cpu))
}
