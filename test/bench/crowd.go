package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	crowdBytes    = 8_000_000 // of the layers of the image
	crowdSlowRate = 1_000_000
	crowdAccounts = 200
	crowdMemory   = 512 << 20
	// crowdDistributionMax is the largest crowd that distribution gets, because it takes megabytes for each machine.
	crowdDistributionMax = 1000
)

// A crowdBench is one run of the benchmark of crowds.
type crowdBench struct {
	opts  Options
	dir   string
	image crowdImage
}

// A crowdRow is one server with one kind of machines. -rows selects it by "kind/server".
type crowdRow struct {
	kind, server string
	start        func(ctx context.Context, dir string) (*site, error)
	machines     crowd // what they offer, and how fast they read
}

// rows returns the rows, grouped so that those which are compared take turns.
func (b *crowdBench) rows() (groups [][]crowdRow) {
	plain := crowd{http1: true}
	for _, k := range []struct {
		name     string
		machines crowd
	}{
		{"http1", plain},
		{"offers-http2", crowd{http1: true, http2: true}},
		{"only-http2", crowd{http2: true}},
		{"slow", crowd{http1: true, rate: crowdSlowRate}},
	} {
		group := []crowdRow{
			{k.name, "skerry", b.startSingle(b.opts.Skerry), k.machines},
			{k.name, "nginx", b.startNginx, k.machines},
			{k.name, "distribution", b.startDistribution, k.machines},
		}
		if b.opts.Before != "" {
			group = append(group, crowdRow{k.name, "before", b.startSingle(b.opts.Before), k.machines})
		}
		groups = append(groups, group)
	}
	return append(groups,
		[]crowdRow{{"accounts", "skerry", b.startWithAccounts, plain}},
		[]crowdRow{{"three-nodes", "skerry", b.startCluster, plain}},
		[]crowdRow{{"cold-cache", "skerry", b.startColdCache, plain}},
		[]crowdRow{{"512M", "skerry", b.startInCgroup, plain}},
		[]crowdRow{{"512M-slow", "skerry", b.startInCgroup, crowd{http1: true, rate: crowdSlowRate}}},
	)
}

// benchCrowd measures what it costs if many machines pull one image at once, and prints a table.
func benchCrowd(ctx context.Context, opts Options, stdout, progress io.Writer) (err error) {
	for _, program := range []*string{&opts.Skerry, &opts.Before, &opts.Distribution} {
		if *program != "" && err == nil {
			*program, err = filepath.Abs(*program)
		}
	}
	if err != nil {
		return err
	}
	dir, err := makeWorkspace(opts.Dir, "crowd-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &crowdBench{opts: opts, dir: dir, image: newCrowdImage()}
	fmt.Fprintf(stdout, "AES-128-GCM alone takes %s of CPU for 1000 machines.\n\n", short(1000*sealTime()))
	fmt.Fprint(stdout, "| Machines | Row | CPU (least, most) | Most memory | Time | Failed |\n|---|---|---|---|---|---|\n")
	for _, machines := range opts.Crowd {
		for _, group := range b.rows() {
			group = slices.DeleteFunc(group, func(r crowdRow) bool {
				return !opts.Rows.MatchString(r.kind+"/"+r.server) || r.server == "distribution" && machines > crowdDistributionMax
			})
			if err := b.turns(ctx, group, machines, stdout, progress); err != nil {
				return err
			}
		}
	}
	return nil
}

// A crowdCost is what one crowd has cost.
type crowdCost struct {
	cpu, wall time.Duration
	memory    int64
	failed    []error
}

// turns measures the rows of a group in turns, each time with a new server. It prints the median of the times, the most
// memory, and all failures.
func (b *crowdBench) turns(ctx context.Context, group []crowdRow, machines int, stdout, progress io.Writer) error {
	rounds := make([][]crowdCost, len(group))
	for range b.opts.Rounds {
		for i, row := range group {
			c, err := b.turn(ctx, row, machines)
			if err != nil {
				return fmt.Errorf("%s/%s: %w", row.kind, row.server, err)
			}
			if len(c.failed) > 0 {
				fmt.Fprintf(progress, "%s/%s: %d failed, first: %v\n", row.kind, row.server, len(c.failed), c.failed[0])
			}
			rounds[i] = append(rounds[i], c)
		}
	}
	for i, all := range rounds {
		slices.SortFunc(all, func(a, b crowdCost) int { return int(a.cpu - b.cpu) })
		median := all[len(all)/2]
		memory := int64(0)
		failed := 0
		for _, c := range all {
			memory = max(memory, c.memory)
			failed = failed + len(c.failed)
		}
		fmt.Fprintf(stdout, "| %d | %s/%s | %s (%s, %s) | %d MB | %s | %d |\n", machines, group[i].kind, group[i].server,
			short(median.cpu), short(all[0].cpu), short(all[len(all)-1].cpu), memory/1e6, short(median.wall), failed)
	}
	return nil
}

// turn starts the servers of a row, and lets one crowd pull.
func (b *crowdBench) turn(ctx context.Context, row crowdRow, machines int) (c crowdCost, err error) {
	dir := filepath.Join(b.dir, strings.ToLower(row.kind+"-"+row.server))
	s, err := row.start(ctx, dir)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, s.close(), os.RemoveAll(dir)) }()
	all := row.machines
	all.machines = machines
	all.base = s.base
	all.repo = s.repo
	all.image = b.image
	all.login = s.login
	before, err := s.spent()
	if err != nil {
		return c, err
	}
	began := time.Now()
	failed := all.pull(ctx)
	wall := time.Since(began)
	if c, err = s.spent(); err != nil {
		return c, fmt.Errorf("the server has ended, and %d machines have failed: %w", len(failed), err)
	}
	c.cpu = c.cpu - before.cpu
	c.wall = wall
	c.failed = failed
	return c, nil
}

// sealTime returns the time that AES-128-GCM alone takes for the bytes of one machine. It is the best of some tries.
func sealTime() time.Duration {
	const record, tries = 16 << 10, 50
	block, _ := aes.NewCipher(make([]byte, 16)) // the size of the key is right
	gcm, _ := cipher.NewGCM(block)
	text := make([]byte, record, record+gcm.Overhead())
	nonce := make([]byte, gcm.NonceSize())
	best := time.Hour
	for range tries {
		began := time.Now()
		for range crowdBytes / record {
			gcm.Seal(text[:0], nonce, text, nil)
		}
		best = min(best, time.Since(began))
	}
	return best
}
