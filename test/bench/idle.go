package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	idleSettle = 20 * time.Second // how long the work of a start lasts
	probeEvery = 5 * time.Second  // as the readiness probe of the StatefulSet
)

// An idleBench measures what servers cost without pulls and pushes.
type idleBench struct {
	dir    string
	kills  int
	settle time.Duration // of single servers
	span   time.Duration // of a measurement
}

// benchIdle prints the costs of an idle server, and the failover and traffic of three idle nodes.
func benchIdle(ctx context.Context, opts Options, stdout, progress io.Writer) (err error) {
	kinds, err := idleKinds(ctx, opts)
	if err != nil {
		return err
	}
	b := idleBench{settle: opts.Settle, span: opts.Span, kills: 30}
	if opts.Quick {
		b.kills = 3
		b.settle = idleSettle
		b.span = 30 * time.Second
	}
	if b.dir, err = makeWorkspace(opts.Dir, "idle-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if opts.Rows.MatchString("single") {
		fmt.Fprintln(progress, "watching single servers for", b.settle+b.span)
		const head = "| One server | CPU a second | Without probes | Wake-ups a second | Peak memory | " +
			"Syncs an hour | Written an hour |\n|---|---|---|---|---|---|---|\n"
		if err := sideBySide(ctx, kinds, head, b.single, stdout); err != nil {
			return err
		}
	}
	kinds = kinds[:len(kinds)-1]
	if opts.Rows.MatchString("failover") {
		const head = "| Failover of idle nodes | Median | Longest |\n|---|---|---|\n"
		if err := sideBySide(ctx, kinds, head, b.failover, stdout); err != nil {
			return err
		}
	}
	if !opts.Rows.MatchString("traffic") {
		return nil
	}
	return b.clusters(ctx, kinds, stdout)
}

// idleKinds returns the programs to compare. Distribution is the last one.
func idleKinds(ctx context.Context, opts Options) (kinds []Kind, err error) {
	kinds = []Kind{skerryKind(opts.Skerry)}
	if opts.Before != "" {
		before := skerryKind(opts.Before)
		before.Name = "before"
		kinds = append(kinds, before)
	}
	if opts.Distribution == "" {
		if opts.Distribution, err = buildDistribution(ctx, opts.Dir); err != nil {
			return nil, err
		}
	}
	kinds = append(kinds, distributionKind(opts.Distribution, false))
	for i, k := range kinds {
		if kinds[i].Program, err = filepath.Abs(k.Program); err != nil {
			return nil, fmt.Errorf("find program: %w", err)
		}
	}
	return kinds, nil
}

// sideBySide measures all kinds at the same time, and prints their rows below head.
func sideBySide(
	ctx context.Context, kinds []Kind, head string, row func(context.Context, Kind) (string, error), out io.Writer,
) error {
	rows := make([]string, len(kinds))
	g, ctx := errgroup.WithContext(ctx)
	for i, kind := range kinds {
		g.Go(func() (err error) {
			rows[i], err = row(ctx, kind)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	fmt.Fprintln(out, head+strings.Join(rows, ""))
	return nil
}

// single returns the row of a kind, from three servers. One gets probes, and one gets no request. The third has its
// syncs counted, because strace adds CPU time.
func (b idleBench) single(ctx context.Context, kind Kind) (string, error) {
	var servers [3]*Server
	for i := range servers {
		s, err := start(ctx, kind, filepath.Join(b.dir, fmt.Sprint(kind.Name, i)), clientOptions{TLS: true})
		if err != nil {
			return "", err
		}
		defer s.kill()
		if err := s.client.putManifest(ctx, "bench/idle", "v1", indexType, emptyIndex(0)); err != nil {
			return "", s.explain(err)
		}
		s.client.close()
		servers[i] = s
	}
	if err := rest(ctx, b.settle); err != nil {
		return "", err
	}
	if err := resetPeak(servers[0].pid); err != nil {
		return "", err
	}
	var probed, quiet idleCost
	synced, err := syncs(ctx, servers[2], b.dir, func() error {
		g, ctx := errgroup.WithContext(ctx)
		g.Go(func() error { return probeDuring(ctx, servers[0], b.span) })
		for i, cost := range []*idleCost{&probed, &quiet} {
			g.Go(func() (err error) {
				*cost, err = costDuring(ctx, servers[i:i+1], b.span)
				return err
			})
		}
		return g.Wait()
	})
	if err != nil {
		return "", err
	}
	most, err := peak(servers[0].pid)
	seconds, hours := b.span.Seconds(), b.span.Hours()
	return fmt.Sprintf("| %s | %.2f ms | %.2f ms | %.1f | %s | %.0f | %s |\n", kind.Name,
		1000*probed.cpu.Seconds()/seconds, 1000*quiet.cpu.Seconds()/seconds, float64(probed.wakeups)/seconds,
		size(float64(most)), float64(synced)/hours, cmp.Or(size(float64(probed.written)/hours), "0")), err
}

// probeDuring probes the readiness of s as a kubelet does: without credentials, and each time on a new connection.
func probeDuring(ctx context.Context, s *Server, span time.Duration) error {
	kubelet := newClient(strings.TrimPrefix(s.client.base, "https://"), clientOptions{TLS: true})
	probe := request{method: http.MethodGet, path: s.kind.ready[len(s.kind.ready)-1]}
	for range span / probeEvery {
		next := time.Now().Add(probeEvery)
		if _, err := kubelet.expect(ctx, probe, http.StatusOK, io.Discard); err != nil {
			return s.explain(err)
		}
		kubelet.close()
		if err := rest(ctx, time.Until(next)); err != nil {
			return err
		}
	}
	return nil
}

// failover returns the row with the times from the kill of an idle leader to the next acknowledged write.
func (b idleBench) failover(ctx context.Context, kind Kind) (string, error) {
	t, err := startTrio(ctx, kind.Program, filepath.Join(b.dir, kind.Name+"-failover"))
	if err != nil {
		return "", err
	}
	defer t.stop()
	took := make([]time.Duration, b.kills)
	for i := range took {
		// The heartbeats slow down after five seconds. The kills fall on different instants between two of them.
		if err := rest(ctx, 7*time.Second+time.Duration(i)*37*time.Millisecond); err != nil {
			return "", err
		}
		if took[i], err = t.loseLeader(ctx, i); err != nil {
			return "", err
		}
	}
	slices.Sort(took)
	return fmt.Sprintf("| %s | %s | %s |\n", kind.Name, short(percentile(took, 50)), short(slices.Max(took))), nil
}

// clusters measures one cluster after the other, because they share the counters of the loopback interface.
func (b idleBench) clusters(ctx context.Context, kinds []Kind, out io.Writer) error {
	fmt.Fprint(out, "| Three nodes | Joined by | Traffic a day | CPU a second |\n|---|---|---|---|\n")
	for _, kind := range kinds {
		for _, way := range []string{"token", "peers"} {
			span := min(b.span, 5*time.Minute)
			used, err := b.cluster(ctx, kind, way, span)
			if err != nil {
				return fmt.Errorf("measure %s, joined by %s: %w", kind.Name, way, err)
			}
			fmt.Fprintf(out, "| %s | %s | %s | %.1f ms |\n", kind.Name, way, size(24*float64(used.traffic)/span.Hours()),
				1000*used.cpu.Seconds()/span.Seconds())
		}
	}
	return nil
}

func (b idleBench) cluster(ctx context.Context, kind Kind, way string, span time.Duration) (idleCost, error) {
	form := startTrio
	if way == "peers" {
		form = startPeers
	}
	t, err := form(ctx, kind.Program, filepath.Join(b.dir, kind.Name+"-"+way))
	if err != nil {
		return idleCost{}, err
	}
	defer t.stop()
	for _, s := range t.nodes {
		s.client.close()
	}
	if err := rest(ctx, idleSettle); err != nil {
		return idleCost{}, err
	}
	return costDuring(ctx, t.nodes, span)
}

// startPeers is startTrio for nodes that have each other in the setting peers, as in Kubernetes.
func startPeers(ctx context.Context, program, dir string) (*Trio, error) {
	secret, err := exec.CommandContext(ctx, program, "cluster", "secret").Output()
	if err != nil {
		return nil, fmt.Errorf("make a cluster secret: %w", err)
	}
	t, err := startTrio(ctx, program, dir)
	if err != nil {
		return nil, err
	}
	flags := []string{"--cluster-secret", strings.TrimSpace(string(secret))}
	for _, s := range t.nodes {
		flags = append(flags, "--peers", strings.TrimPrefix(s.client.base, "https://"))
	}
	for i, s := range t.nodes {
		if err := errors.Join(s.stop(), t.restart(ctx, i, flags...), t.whole(ctx)); err != nil {
			t.stop()
			return nil, err
		}
	}
	return t, nil
}

// An idleCost is what servers have used.
type idleCost struct {
	cpu     time.Duration
	wakeups int64 // of threads
	written int64
	traffic int64 // of the entire loopback interface, with the headers of TCP and IP
}

func costDuring(ctx context.Context, servers []*Server, span time.Duration) (idleCost, error) {
	before, err := costSoFar(servers)
	if err != nil {
		return idleCost{}, err
	}
	if err := rest(ctx, span); err != nil {
		return idleCost{}, err
	}
	after, err := costSoFar(servers)
	return idleCost{
		cpu: after.cpu - before.cpu, wakeups: after.wakeups - before.wakeups,
		written: after.written - before.written, traffic: after.traffic - before.traffic,
	}, err
}

func costSoFar(servers []*Server) (c idleCost, err error) {
	for _, s := range servers {
		bytes, err := written(s.pid)
		if err != nil {
			return c, err
		}
		woken, err := wakeups(s.pid)
		if err != nil {
			return c, err
		}
		c.written += bytes
		c.wakeups += woken
	}
	if c.cpu, err = cpuOf(servers); err != nil {
		return c, err
	}
	c.traffic, err = procField(os.Getpid(), "net/dev", "lo:")
	return c, err
}

// wakeups returns how often the threads of process pid have slept.
func wakeups(pid int) (sum int64, err error) {
	tasks, err := os.ReadDir(filepath.Join("/proc", strconv.Itoa(pid), "task"))
	for _, task := range tasks {
		n, err := procField(pid, "task/"+task.Name()+"/status", "voluntary_ctxt_switches:")
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, err
}
