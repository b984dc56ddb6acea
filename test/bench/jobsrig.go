package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
)

// A jobRig runs the jobs of a large registry in memory cgroups, under pulls and pushes.
type jobRig struct {
	opts    Options
	content grownRegistry
	dir     string
	groups  [2]string // for the first node, and for the second node or a restore

	first, second *Server
	pulls, pushes int
}

// benchJobs is make large.
func benchJobs(ctx context.Context, opts Options, stdout io.Writer) (err error) {
	if opts.Skerry, err = filepath.Abs(opts.Skerry); err != nil {
		return fmt.Errorf("find program: %w", err)
	}
	if opts.Jobs < 1000 || opts.Memory < 1 {
		return errors.New("-jobs needs at least 1000 images, and a positive -memory")
	}

	r := &jobRig{opts: opts, content: grownRegistry{opts.Jobs}}
	selected := r.selected()
	if len(selected) == 0 {
		return fmt.Errorf("no job matches %s; test/bench/jobs.go has the names", opts.Rows)
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.prepare(ctx); err != nil {
		return err
	}

	fmt.Fprintf(stdout, "%s images in %d MiB; times in seconds, sizes in MiB\n", count(opts.Jobs), opts.Memory)
	fmt.Fprintln(stdout, "JOB              TIME     CPU  MEMORY    READ WRITTEN    FILE    PULL    PUSH")
	for _, j := range selected {
		if err := r.measure(ctx, j, stdout); err != nil {
			return fmt.Errorf("%s: %w; log: %s", j.name, err, tail(r.path("n1/log")))
		}
	}
	return nil
}

// selected returns the jobs that the options name, with those that they need.
func (r *jobRig) selected() []job {
	wanted := map[string]bool{}
	for _, j := range slices.Backward(r.jobs()) {
		if wanted[j.name] || r.opts.Rows.MatchString(j.name) {
			wanted[j.name], wanted[j.needs] = true, true
		}
	}
	return slices.DeleteFunc(r.jobs(), func(j job) bool { return !wanted[j.name] })
}

func (r *jobRig) prepare(ctx context.Context) (err error) {
	for i := range r.groups {
		if r.groups[i], err = memoryGroup(r.opts.Memory<<20, 0); err != nil {
			return fmt.Errorf("make a cgroup, which needs root: %w", err)
		}
	}
	if r.dir, err = makeWorkspace(r.opts.Dir, "jobs-"); err != nil {
		return err
	}

	filled := r.path(fmt.Sprint("../large-", r.content.images))
	if err := r.content.fill(ctx, r.opts.Skerry, filled); err != nil {
		return fmt.Errorf("fill the registry: %w", err)
	}
	return copyFilled(ctx, filled, r.opts.Skerry, r.path("n1"))
}

func (r *jobRig) close() (err error) {
	for _, s := range r.nodes() {
		s.kill()
	}
	for _, group := range r.groups {
		if group != "" {
			err = errors.Join(err, os.Remove(group))
		}
	}
	return errors.Join(err, os.RemoveAll(r.dir))
}

func (r *jobRig) path(name string) string { return filepath.Join(r.dir, name) }

func (r *jobRig) nodes() []*Server {
	return slices.DeleteFunc([]*Server{r.first, r.second}, func(s *Server) bool { return s == nil })
}

// startNode starts node 1 or 2 in its cgroup.
func (r *jobRig) startNode(ctx context.Context, number int, flags ...string) (*Server, error) {
	kind := nodeKind("sh", number, r.first)
	base := kind.arguments
	kind.arguments = func(dir, addr string, tls bool) ([]string, error) {
		args, err := base(dir, addr, tls)
		args = slices.Concat(args, flags, []string{"--log-level", "info"})
		return inGroup(r.groups[number-1], r.path("n1/skerry"), args...), err
	}

	s, err := start(ctx, kind, r.path(fmt.Sprint("n", number)), clientOptions{TLS: true})
	if err != nil {
		return nil, err
	}
	s.kind.Program = r.opts.Skerry // commands run outside the cgroup
	return s, nil
}

// measure runs a job and prints its row. It fails if a pull or a push fails meanwhile.
func (r *jobRig) measure(ctx context.Context, j job, out io.Writer) error {
	before, err := jobCostSoFar(r.nodes())
	if err != nil {
		return err
	}

	begun := time.Now()
	seen, err := r.watch(ctx, j)
	if err != nil {
		return fmt.Errorf("after %s, with %d MiB: %w", short(time.Since(begun)), seen.memory>>20, err)
	}

	after, err := jobCostSoFar(r.nodes())
	if err != nil {
		return err
	}
	file, err := metricOf(ctx, r.first, "skerry_meta_database_size_bytes")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%-13s %7.1f %7.2f %7d %7d %7d %7d %7.2f %7.2f\n", j.name, time.Since(begun).Seconds(),
		(after.cpu - before.cpu).Seconds(), seen.memory>>20, (after.read-before.read)>>20,
		(after.written-before.written)>>20, int64(file)>>20, seen.pull.Seconds(), seen.push.Seconds())
	return err
}

// jobPeaks has the highest values during a job.
type jobPeaks struct {
	memory     int64 // anonymous, in one cgroup
	pull, push time.Duration
}

// watch runs a job beside five pulls and one push a second.
func (r *jobRig) watch(ctx context.Context, j job) (seen jobPeaks, err error) {
	running, end := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	var failures [4]error
	repeat := func(failure *error, pause time.Duration, do func(context.Context) error) (longest time.Duration) {
		defer end()
		for next := true; next; next = *failure == nil && rest(running, pause) == nil {
			begun := time.Now()
			*failure = do(ctx)
			longest = max(longest, time.Since(begun))
		}
		return longest
	}

	watchers.Go(func() {
		repeat(&failures[0], 20*time.Millisecond, func(context.Context) error { return seen.sample(r.groups[:]) })
	})
	if r.first != nil {
		watchers.Go(func() { seen.pull = repeat(&failures[1], time.Second/5, r.pull) })
		watchers.Go(func() { seen.push = repeat(&failures[2], time.Second, r.push) })
	}
	failures[3] = j.run(running)
	end()
	watchers.Wait()
	return seen, errors.Join(failures[:]...)
}

func (p *jobPeaks) sample(groups []string) error {
	for _, group := range groups {
		stat, err := os.ReadFile(filepath.Join(group, "memory.stat"))
		if err != nil {
			return err
		}
		_, value, found := strings.Cut(string(stat), "\nrss ") // version 1
		if !found {
			value = strings.TrimPrefix(string(stat), "anon ")
		}

		var bytes int64
		if _, err := fmt.Sscan(value, &bytes); err != nil {
			return fmt.Errorf("read the memory of %s: %w", group, err)
		}
		p.memory = max(p.memory, bytes)
	}
	return nil
}

// pull reads the manifest and a layer of another image that no job deletes.
func (r *jobRig) pull(ctx context.Context) error {
	const stride = 7919 // a prime
	for range r.content.images {
		r.pulls++
		i := r.pulls * stride % r.content.images
		repo, tag, stays := r.content.name(i)
		if !stays {
			continue
		}

		if err := getting("/v2/"+repo+"/manifests/"+tag, acceptManifests)(ctx, r.first, 0); err != nil {
			return err
		}
		return getting("/v2/"+repo+"/blobs/"+digest.FromBytes(ownLayer(i)).String(), "")(ctx, r.first, 0)
	}
	return errors.New("found no image to pull")
}

func (r *jobRig) push(ctx context.Context) error {
	r.pushes++
	return pushImage(ctx, r.first, "busy/app", fmt.Sprint("v", r.pushes), newImage(9, r.pushes))
}
