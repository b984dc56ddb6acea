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
)

// A jobRig runs the jobs of a large registry in memory cgroups, under pulls and pushes.
type jobRig struct {
	opts    Options
	content grownRegistry
	dir     string
	groups  [3]string // one for each node; a restore uses the second
	addrs   [3]string // of the nodes that have run

	// serving guards nodes. A pull or a push holds it for reading, so that none meets a node that a job is stopping.
	serving sync.RWMutex
	nodes   [3]*Server // nil if the node does not run

	traffic jobTraffic
}

// benchJobs is make large. After a job that fails or takes too long, it keeps the data directories. A single node is
// started again for the next job. Three nodes are not, because their jobs need a cluster that has all its replicas.
func benchJobs(ctx context.Context, opts Options, stdout io.Writer) (err error) {
	r, err := newJobRig(opts)
	if err != nil {
		return err
	}
	selected := r.selected()
	if len(selected) == 0 {
		return fmt.Errorf("no job matches %s; the files test/bench/jobs*.go have the names", opts.Rows)
	}
	defer func() { err = errors.Join(err, r.close(err != nil)) }()
	if err := r.prepare(ctx); err != nil {
		return err
	}

	fmt.Fprintf(stdout, "%s images, %d MiB for each node; times in seconds, sizes in MiB\n", count(opts.Jobs), opts.Memory)
	fmt.Fprintln(stdout, "JOB              TIME     CPU  MEMORY    READ WRITTEN    FILE    PULL    PUSH     TAGS    BLOBS")
	var failed []string
	for _, j := range selected {
		if slices.Contains(failed, j.needs) {
			failed = append(failed, j.name)
			fmt.Fprintf(stdout, "%s is left out, because it needs %s\n", j.name, j.needs)
			continue
		}

		err := r.measure(ctx, j, stdout)
		if err == nil {
			continue
		}
		if opts.Nodes == 3 || ctx.Err() != nil {
			return fmt.Errorf("%s: %w", j.name, err)
		}

		failed = append(failed, j.name)
		fmt.Fprintf(stdout, "%s has failed: %v\n", j.name, err)
		if err := r.restartAlone(ctx); err != nil {
			return fmt.Errorf("start again after %s: %w", j.name, err)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("these jobs have failed or were left out: %s", strings.Join(failed, ", "))
	}
	return nil
}

func newJobRig(opts Options) (_ *jobRig, err error) {
	if opts.Jobs < 1000 || opts.Memory < 1 {
		return nil, errors.New("-jobs needs at least 1000 images, and a positive -memory")
	}
	if opts.Nodes != 1 && opts.Nodes != 3 || (opts.Nodes == 3) != (opts.Before != "") {
		return nil, errors.New("-jobs needs -nodes 1 without -before, or -nodes 3 with -before")
	}
	if opts.Nodes == 1 {
		opts.Before = opts.Skerry
	}

	for _, program := range []*string{&opts.Skerry, &opts.Before} {
		if *program, err = filepath.Abs(*program); err == nil {
			*program, err = filepath.EvalSymlinks(*program) // the file of an older program is named after its commit
		}
		if err != nil {
			return nil, fmt.Errorf("find program: %w", err)
		}
	}
	return &jobRig{opts: opts, content: grownRegistry{opts.Jobs}}, nil
}

// selected returns the jobs that the options name, with those that they need.
func (r *jobRig) selected() []job {
	jobs := r.nodeJobs()
	if r.opts.Nodes == 3 {
		jobs = r.clusterJobs()
	}

	wanted := map[string]bool{}
	for _, j := range slices.Backward(jobs) {
		if wanted[j.name] || r.opts.Rows.MatchString(j.name) {
			wanted[j.name], wanted[j.needs] = true, true
		}
	}
	return slices.DeleteFunc(jobs, func(j job) bool { return !wanted[j.name] })
}

func (r *jobRig) prepare(ctx context.Context) (err error) {
	for i := range r.groups {
		if r.groups[i], err = memoryGroup(r.opts.Memory<<20, 0); err != nil {
			return fmt.Errorf("make a cgroup, which needs root: %w", err)
		}
	}
	if err := r.prepareData(ctx); err != nil {
		return err
	}

	for i := range r.nodes {
		if err := copyProgram(ctx, r.opts.Before, r.nodeDir(i)); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(r.nodeDir(i), "skerry.yaml"), nil, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// prepareData gives the first node a filled registry, unless it continues with that of an earlier run.
func (r *jobRig) prepareData(ctx context.Context) (err error) {
	if r.opts.Continue != "" {
		if _, err := os.Stat(filepath.Join(r.opts.Continue, "n1/data")); err != nil {
			return fmt.Errorf("-continue needs the directory of a failed run: %w", err)
		}
		r.dir, err = filepath.Abs(r.opts.Continue)
		return err
	}

	if r.dir, err = makeWorkspace(r.opts.Dir, "jobs-"); err != nil {
		return err
	}
	if err := r.content.fill(ctx, r.opts.Before, r.filled()); err != nil {
		return fmt.Errorf("fill the registry: %w", err)
	}
	return copyFilled(ctx, r.filled(), r.nodeDir(0))
}

// filled returns the directory that later runs reuse. Three nodes need their own, because an older program has made it.
func (r *jobRig) filled() string {
	if r.opts.Nodes == 3 {
		return r.path(fmt.Sprint("../", filepath.Base(r.opts.Before), "-", r.content.images))
	}
	return r.path(fmt.Sprint("../large-", r.content.images))
}

func (r *jobRig) close(keepData bool) (err error) {
	for _, s := range r.living() {
		s.kill()
	}
	for _, group := range r.groups {
		if group != "" {
			err = errors.Join(err, os.Remove(group))
		}
	}

	if keepData && r.dir != "" {
		return errors.Join(err, fmt.Errorf("the data and the logs stay in %s; delete it afterwards", r.dir))
	}
	return errors.Join(err, os.RemoveAll(r.dir))
}

func (r *jobRig) path(name string) string { return filepath.Join(r.dir, name) }

func (r *jobRig) nodeDir(i int) string { return r.path(fmt.Sprint("n", i+1)) }

// living returns the nodes that must serve.
func (r *jobRig) living() []*Server {
	r.serving.RLock()
	defer r.serving.RUnlock()
	return r.livingLocked()
}

func (r *jobRig) livingLocked() []*Server {
	return slices.DeleteFunc(slices.Clone(r.nodes[:]), func(s *Server) bool { return s == nil })
}

// first returns the living node with the lowest number.
func (r *jobRig) first() *Server { return r.living()[0] }

// withdraw returns node i, which gets no more pulls and pushes. The caller must stop it.
func (r *jobRig) withdraw(i int) *Server {
	r.serving.Lock()
	defer r.serving.Unlock()
	s := r.nodes[i]
	r.nodes[i] = nil
	return s
}

// startNode starts node i in its cgroup, at its earlier address. A node without data joins the others.
func (r *jobRig) startNode(ctx context.Context, i int) error {
	var founder *Server
	if _, err := os.Stat(filepath.Join(r.nodeDir(i), "data")); errors.Is(err, os.ErrNotExist) {
		founder = r.first()
	}

	kind := nodeKind("sh", i+1, founder)
	kind.addr = r.addrs[i]
	kind.password = func(string) (string, error) { return skerryKind("").password(r.filled()) }
	base := kind.arguments
	kind.arguments = func(dir, addr string, tls bool) ([]string, error) {
		r.addrs[i] = addr
		args, err := base(dir, addr, tls)
		args = append(args, "--config", filepath.Join(dir, "skerry.yaml"), "--log-level", "info")
		return inGroup(r.groups[i], filepath.Join(dir, "skerry"), args...), err
	}

	s, err := start(ctx, kind, r.nodeDir(i), clientOptions{TLS: true})
	if err != nil {
		return err
	}
	s.kind.Program = r.opts.Skerry // commands run outside the cgroup

	r.serving.Lock()
	defer r.serving.Unlock()
	r.nodes[i] = s
	return nil
}

// restartAlone ends the work of a failed job, and starts the first node again. It cannot undo a join.
func (r *jobRig) restartAlone(ctx context.Context) error {
	if len(r.living()) > 1 {
		return errors.New("a second node has joined")
	}
	if s := r.withdraw(0); s != nil {
		s.kill()
	}
	return r.startNode(ctx, 0)
}

// measure runs a job and prints its row, also if the job fails.
func (r *jobRig) measure(ctx context.Context, j job, out io.Writer) error {
	before, err := jobCostSoFar(r.alive())
	if err != nil {
		return err
	}

	limited, cancel := context.WithTimeoutCause(ctx, r.opts.JobTimeout, errors.New("it has reached -job-timeout"))
	defer cancel()
	begun := time.Now()
	seen, failure := r.watch(limited, j)
	took := time.Since(begun)

	after, err := jobCostSoFar(r.alive())
	if err != nil {
		return errors.Join(failure, err)
	}
	size, err := r.size(context.WithoutCancel(ctx)) // the last row shows how far the run has come
	fmt.Fprintf(out, "%-13s %7.1f %7.2f %7d %7d %7d %7d %7.2f %7.2f %8.0f %8.0f\n", j.name, took.Seconds(),
		(after.cpu - before.cpu).Seconds(), seen.memory>>20, (after.read-before.read)>>20,
		(after.written-before.written)>>20, int64(size.file)>>20, seen.pulls.longest.Seconds(),
		seen.pushes.longest.Seconds(), size.tags, size.blobs)
	if seen.pushes.failed > 0 && failure == nil {
		fmt.Fprintf(out, "  %v\n", seen.pushes.err("pushes"))
	}

	if err := errors.Join(failure, err); err != nil {
		return err
	}
	return r.checkPushes(ctx)
}

// alive returns the living nodes whose processes still exist.
func (r *jobRig) alive() []*Server { return slices.DeleteFunc(r.living(), (*Server).ended) }

// A registrySize has the size of the metadata file in bytes, and the numbers of tags and blobs.
type registrySize struct{ file, tags, blobs float64 }

func (r *jobRig) size(ctx context.Context) (size registrySize, err error) {
	nodes := r.alive()
	if len(nodes) == 0 {
		return size, errors.New("no node runs")
	}

	var errs [3]error
	size.file, errs[0] = metricOf(ctx, nodes[0], "skerry_meta_database_size_bytes")
	size.tags, errs[1] = metricOf(ctx, nodes[0], "skerry_meta_tags")
	size.blobs, errs[2] = metricOf(ctx, nodes[0], "skerry_meta_blobs")
	return size, errors.Join(errs[:]...)
}
