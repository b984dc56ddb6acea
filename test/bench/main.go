package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"
)

// Options is the command line.
type Options struct {
	Skerry       string // our program
	Distribution string // theirs; "" builds it
	Before       string // an earlier version of ours, in the place of theirs; "" compares with theirs
	Dir          string // where the servers' data go, on the disk to be measured
	Rows         *regexp.Regexp
	Rounds       int
	Slice        time.Duration // how long each server works per round and row
	Settle       time.Duration // from the start of an idle server to its measurement
	Span         time.Duration // how long idle servers are measured
	Quick        bool
	Null         bool  // distribution on both sides
	Cluster      bool  // three nodes beside one, and nothing of theirs
	Cache        bool  // both as caches of a third one
	Bundle       bool  // images from a disk
	Logins       bool  // a user of a directory beside a local account
	Growth       bool  // a registry beside one of a tenth of its size
	Idle         bool  // servers without clients
	Crowd        []int // numbers of machines that pull at once
	Jobs         int   // images in the registry whose jobs are measured
	Nodes        int   // its nodes: 1 or 3
	Memory       int   // the limit of each in MiB
	JobTimeout   time.Duration
	Continue     string // the directory that a failed run of -jobs has left
	HTTP2        bool
	Htpasswd     bool
	Format       string // table, markdown, json
	JSON         string // file that gets everything measured
	Timeout      time.Duration
	Sizes        Sizes
}

// Sizes says how much content the rows work on.
type Sizes struct {
	Tags         int   `json:"tags"`         // in the repository whose tags are paged
	Repositories int   `json:"repositories"` // in the catalog that is paged
	Large        int64 `json:"large"`        // bytes of the large blob
	Manifests    int   `json:"manifests"`    // in the registry whose start, or whose join, is timed
	Listed       int   `json:"listed"`       // tags in the registry whose lists are measured
	Images       int   `json:"images"`       // in the registry whose metadata are weighed
	Referrers    int   `json:"referrers"`    // of the image whose referrers are listed
	Accounts     int   `json:"accounts"`     // where accounts and roles are measured
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	opts, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return 2
	}
	ctx, cancel := context.WithTimeout(ctx, opts.Timeout)
	defer cancel()
	switch {
	case opts.Cluster:
		err = benchCluster(ctx, opts, stdout, stderr)
	case opts.Cache:
		err = benchCache(ctx, opts, stdout, stderr)
	case opts.Crowd != nil:
		err = benchCrowd(ctx, opts, stdout, stderr)
	case opts.Jobs != 0:
		err = benchJobs(ctx, opts, stdout)
	case opts.Idle:
		err = benchIdle(ctx, opts, stdout, stderr)
	case opts.Logins:
		err = benchLogins(ctx, opts, stdout, stderr)
	case opts.Growth:
		err = benchGrowth(ctx, opts, stdout, stderr)
	case opts.Bundle:
		err = benchBundle(ctx, opts, stdout, stderr)
	default:
		err = benchPeers(ctx, opts, stdout, stderr)
	}
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return 1
	}
	return 0
}

// benchPeers measures Skerry beside distribution's registry.
func benchPeers(ctx context.Context, opts Options, stdout, progress io.Writer) error {
	report, err := bench(ctx, opts, progress)
	if err != nil {
		return err
	}
	return publish(report, opts, stdout)
}

func parse(args []string, stderr io.Writer) (Options, error) {
	var o Options
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.Skerry, "skerry", "bin/skerry", "Skerry's `program`")
	f.StringVar(&o.Distribution, "distribution", "", "distribution's `program`; built from its module if not given")
	f.StringVar(&o.Before, "before", "",
		"an earlier `program` of Skerry in the place of distribution; only then lists are measured, too")
	f.StringVar(&o.Dir, "dir", "bin", "`directory` for the servers' data, on a real disk")
	rows := f.String("rows", ".", "only the rows whose name matches this `regexp`")
	f.IntVar(&o.Rounds, "rounds", 5, "how often the servers take turns")
	f.DurationVar(&o.Slice, "slice", time.Second, "how long a turn is")
	f.BoolVar(&o.Quick, "quick", false, "less of everything: a look within two minutes, not a result")
	f.BoolVar(&o.Null, "null", false, "distribution against itself: how far from 1 the ratios are is the noise")
	f.BoolVar(&o.Cluster, "cluster", false,
		"three nodes of Skerry beside one; -rows of pushes, watches, large, failover, repair, join, sizing")
	f.BoolVar(&o.Cache, "cache", false, "both as pull-through caches of a third registry, over a fast and a slow line")
	f.BoolVar(&o.Bundle, "bundle", false, "loading images from a disk, beside skopeo and the disk's own speed")
	f.BoolVar(&o.Logins, "logins", false, "a user of an LDAP directory beside a local account; needs slapd")
	f.BoolVar(&o.Growth, "growth", false, "lists, pruning, imports of users, and all features together, at two sizes")
	f.BoolVar(&o.Idle, "idle", false, "servers without clients; -rows of single, failover, traffic; needs strace")
	f.DurationVar(&o.Settle, "settle", 11*time.Minute, "with -idle: the wait for the first jobs of a new registry")
	f.DurationVar(&o.Span, "span", 12*time.Minute, "with -idle: how long to measure; Go collects garbage every 2m")
	f.Func("crowd", "so many machines pull at once, from Skerry, nginx and distribution; `N`, repeatable", o.addCrowd)
	f.IntVar(&o.Jobs, "jobs", 0, "the jobs of a registry with `N` images, which stays in -dir for later runs; needs root")
	f.IntVar(&o.Nodes, "nodes", 1, "with -jobs: 1 node, or 3 that begin with the program of -before")
	f.DurationVar(&o.JobTimeout, "job-timeout", 30*time.Minute, "with -jobs: stop a job after this, and run the next one")
	f.StringVar(&o.Continue, "continue", "", "with -jobs and one node: use the `directory` that a failed run has left")
	f.IntVar(&o.Memory, "memory", 128, "with -jobs: the memory limit of each node in `MiB`")
	f.BoolVar(&o.HTTP2, "http2", false, "let the TLS rows negotiate HTTP/2")
	f.BoolVar(&o.Htpasswd, "htpasswd", false, "let distribution check passwords too (bcrypt, cost 5)")
	f.StringVar(&o.Format, "o", "table", "`format` of the output: table, markdown or json")
	f.StringVar(&o.JSON, "json", "bin/bench-peers.json", "`file` that gets every sample; \"\" none")
	f.DurationVar(&o.Timeout, "timeout", time.Hour, "give up after this")
	if err := f.Parse(args); err != nil {
		return Options{}, err
	}

	var err error
	if o.Rows, err = regexp.Compile(*rows); err != nil {
		return Options{}, fmt.Errorf("parse -rows: %w", err)
	}
	if f.NArg() > 0 || o.Rounds < 1 || o.Slice <= 0 || o.Span <= 0 {
		return Options{}, errors.New("no arguments, at least one round, and a positive slice and span are expected")
	}
	if o.Format != "table" && o.Format != "markdown" && o.Format != "json" {
		return Options{}, fmt.Errorf("unknown format %q: table, markdown or json", o.Format)
	}
	o.chooseSizes()
	return o, nil
}

// chooseSizes sets the amounts of data that follow from the flags.
func (o *Options) chooseSizes() {
	o.Sizes = Sizes{Tags: 10_000, Repositories: 5_000, Large: 1 << 30, Manifests: 500_000}
	if o.Before != "" && !o.Idle {
		o.Distribution = o.Before
		o.Sizes.Listed = 2_000_000
		o.Sizes.Referrers = 10_000
		o.Sizes.Accounts = 5_000
	}
	if o.Cluster {
		o.Sizes.Images = 20_000
	}
	if o.Quick {
		o.Rounds, o.Slice = 2, 200*time.Millisecond
		o.Sizes = Sizes{
			Tags: 500, Repositories: 300, Large: 64 << 20, Manifests: 2_000, Listed: 10_000, Images: 500,
			Referrers: 500, Accounts: 200,
		}
	}
}

func (o *Options) addCrowd(text string) error {
	n, err := strconv.ParseUint(text, 10, 15)
	o.Crowd = append(o.Crowd, int(n))
	return err
}

// bench builds what has to be built, runs the groups of rows one after the other and
// removes what the servers left.
func bench(ctx context.Context, opts Options, progress io.Writer) (_ *Report, err error) {
	// The servers run in directories of their own.
	for _, program := range []*string{&opts.Skerry, &opts.Distribution} {
		if *program == "" {
			continue
		}
		if *program, err = filepath.Abs(*program); err != nil {
			return nil, fmt.Errorf("find program: %w", err)
		}
	}
	if opts.Distribution == "" {
		fmt.Fprintln(progress, "building distribution's registry (minutes the first time)")
		if opts.Distribution, err = buildDistribution(ctx, opts.Dir); err != nil {
			return nil, err
		}
	}
	dir, err := makeWorkspace(opts.Dir, "bench-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	b := &Bench{opts: opts, dir: dir, progress: progress, results: map[string]*Result{}}
	b.report = newReport(opts, dir)
	for _, g := range groups() {
		if !b.wants(g.rows...) {
			continue
		}
		if err := g.run(b, ctx); err != nil {
			return nil, fmt.Errorf("measure %s: %w", g.name, err)
		}
	}
	return b.finish(), nil
}
