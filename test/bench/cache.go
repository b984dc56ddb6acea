package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"
)

const (
	// cacheLayers is how many layers the image has that is pulled through, and cacheClients how many of
	// them a client takes at once, as podman and containerd do.
	cacheLayers  = 4
	cacheClients = 3
	cacheImage   = "bench/image"
	// fastRate and fastDelay are those of the best line that a site has.
	fastRate  = 1_000_000_000 / 8
	fastDelay = time.Millisecond
	// slowRate and slowDelay are those of a line by satellite or radio.
	slowRate  = 20_000_000 / 8
	slowDelay = 200 * time.Millisecond
	// slowShare is how much smaller the image is that comes over it.
	slowShare = 32
)

// benchCache measures Skerry and distribution as pull-through caches of a third registry, beside a
// client that pulls from there, and beside a registry that skopeo fills beforehand.
func benchCache(ctx context.Context, opts Options, stdout, progress io.Writer) (err error) {
	program, err := filepath.Abs(opts.Skerry)
	if err != nil {
		return err
	}
	if opts.Distribution == "" {
		fmt.Fprintln(progress, "building distribution's registry (minutes the first time)")
		if opts.Distribution, err = buildDistribution(ctx, opts.Dir); err != nil {
			return err
		}
	}
	dir, err := makeWorkspace(opts.Dir, "cache-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &cacheBench{opts: opts, skerry: program, dir: dir, noise: Noise{block: noiseBlock()}}
	fmt.Fprint(stdout, "| Line | Pull | direct | skopeo sync, then a pull | distribution's proxy | Skerry |\n"+
		"|---|---|---|---|---|---|\n")
	err = b.compareOver(ctx, stdout, "loopback", opts.Sizes.Large, 0, 0)
	if err == nil {
		err = b.compareOver(ctx, stdout, "1 Gbit/s, 1 ms", opts.Sizes.Large, fastRate, fastDelay)
	}
	if err == nil {
		err = b.compareOver(ctx, stdout, "20 Mbit/s, 200 ms", opts.Sizes.Large/slowShare, slowRate, slowDelay)
	}
	return err
}

// A cacheBench is one run of it.
type cacheBench struct {
	opts   Options
	skerry string
	dir    string
	noise  Noise
}

// A pullCost is what one pull took.
type pullCost struct {
	wall, cpu  time.Duration
	line, disk int64
}

// compareOver compares over one kind of line, each round with an image of its own and empty caches.
func (b *cacheBench) compareOver(
	ctx context.Context, w io.Writer, name string, bytes, rate int64, delay time.Duration,
) error {
	cold := make([][]pullCost, len(cacheWays))
	warm := make([][]pullCost, len(cacheWays))
	for round := range b.opts.Rounds {
		dir := filepath.Join(b.dir, fmt.Sprint(name[:2], round))
		err := b.round(ctx, dir, bytes, rate, delay, func(way int, first, second pullCost) {
			cold[way] = append(cold[way], first)
			warm[way] = append(warm[way], second)
		})
		if err = errors.Join(err, os.RemoveAll(dir)); err != nil {
			return fmt.Errorf("over %s: %w", name, err)
		}
	}
	size := size(float64(bytes))
	for _, row := range []struct {
		what string
		ways [][]pullCost
	}{{"first of " + size, cold}, {"second", warm}} {
		cells := []string{name, row.what}
		for _, all := range row.ways {
			cells = append(cells, middle(all).String())
		}
		if _, err := fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | ")); err != nil {
			return err
		}
	}
	return nil
}

func (p pullCost) String() string {
	text := short(p.wall)
	if p.cpu > 0 {
		text += fmt.Sprintf(", CPU %s, %d MB over the line, %d MB to disk", short(p.cpu), p.line/1e6, p.disk/1e6)
	}
	return text
}

// middle is the pull that took the median time.
func middle(all []pullCost) pullCost {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b pullCost) int { return int(a.wall - b.wall) })
	return all[len(all)/2]
}

func (b *cacheBench) round(
	ctx context.Context, dir string, bytes, rate int64, delay time.Duration, note func(way int, cold, warm pullCost),
) error {
	o := clientOptions{Large: true}
	far, err := start(ctx, distributionKind(b.opts.Distribution, false), filepath.Join(dir, "far"), o)
	if err != nil {
		return err
	}
	defer far.kill()
	if _, err := b.noise.push(ctx, far.client, cacheImage, "v1", bytes, nil); err != nil {
		return err
	}
	for i, way := range cacheWays {
		line, err := newLine(strings.TrimPrefix(far.client.base, "http://"), Distance{Delay: delay, Rate: rate})
		if err != nil {
			return err
		}
		cold, warm, err := b.pullTwice(ctx, way, line, filepath.Join(dir, fmt.Sprint(i)))
		line.close()
		if err != nil {
			return err
		}
		note(i, cold, warm)
	}
	return nil
}

// A pullMethod is how a client gets an image that is at the far end of a line: it returns the server that is asked, the
// image's repository there, and what was spent on it beforehand.
type pullMethod func(b *cacheBench, ctx context.Context, line *Line, dir string) (*Server, string, pullCost, error)

// cacheWays are those that are compared, in the order of the table.
//
//nolint:gochecknoglobals // a table
var cacheWays = []pullMethod{
	(*cacheBench).direct, (*cacheBench).viaSkopeoSync, (*cacheBench).viaProxy, (*cacheBench).viaCache,
}

func (b *cacheBench) direct(_ context.Context, line *Line, _ string) (*Server, string, pullCost, error) {
	return &Server{client: newClient(line.addr(), clientOptions{Large: true})}, cacheImage, pullCost{}, nil
}

// viaSkopeoSync has skopeo bring the image into a registry here.
func (b *cacheBench) viaSkopeoSync(ctx context.Context, line *Line, dir string) (*Server, string, pullCost, error) {
	s, err := start(ctx, distributionKind(b.opts.Distribution, false), dir, clientOptions{Large: true})
	if err != nil {
		return nil, "", pullCost{}, err
	}
	came := line.came.Load()
	l, err := s.takes(ctx, 0, exec.CommandContext(ctx, "skopeo", "sync", "--src", "docker", "--src-tls-verify=false",
		"--dest", "docker", "--dest-tls-verify=false",
		line.addr()+"/"+cacheImage+":v1", strings.TrimPrefix(s.client.base, "http://")+"/bench"))
	return s, cacheImage, pullCost{wall: l.wall, cpu: l.cpu, line: line.came.Load() - came, disk: l.disk}, err
}

func (b *cacheBench) viaProxy(ctx context.Context, line *Line, dir string) (*Server, string, pullCost, error) {
	s, err := start(ctx, proxyKind(b.opts.Distribution, line), dir, clientOptions{Large: true})
	return s, cacheImage, pullCost{}, err
}

func (b *cacheBench) viaCache(ctx context.Context, line *Line, dir string) (*Server, string, pullCost, error) {
	s, err := startCache(ctx, b.skerry, line.addr(), dir, clientOptions{Large: true})
	return s, "far/" + cacheImage, pullCost{}, err
}

// pullTwice pulls the image from the far end of a line in one way: cold is with all that is spent beforehand.
func (b *cacheBench) pullTwice(
	ctx context.Context, way pullMethod, line *Line, dir string,
) (cold, warm pullCost, err error) {
	s, repo, before, err := way(b, ctx, line, dir)
	if s != nil && s.cmd != nil {
		defer s.kill()
	}
	if err != nil {
		return cold, warm, err
	}
	if cold, err = pull(ctx, s, line, repo); err == nil {
		warm, err = pull(ctx, s, line, repo)
	}
	if err != nil {
		return cold, warm, s.explainAny(err)
	}
	return cold.plus(before), warm, nil
}

// plus is a pull with what was spent before it.
func (p pullCost) plus(o pullCost) pullCost {
	return pullCost{wall: p.wall + o.wall, cpu: p.cpu + o.cpu, line: p.line + o.line, disk: p.disk + o.disk}
}

// explainAny is explain, also for what is no process.
func (s *Server) explainAny(err error) error {
	if s.cmd == nil {
		return err
	}
	return s.explain(err)
}

// proxyKind is distribution as a cache of what is at the end of a line.
func proxyKind(program string, line *Line) Kind {
	k := distributionKind(program, false)
	base := k.arguments
	k.arguments = func(dir, addr string, tls bool) ([]string, error) {
		args, err := base(dir, addr, tls)
		if err != nil {
			return nil, err
		}
		f, err := os.OpenFile(args[1], os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			return nil, err
		}
		_, err = fmt.Fprintf(f, "proxy: {remoteurl: 'http://%s'}\n", line.addr())
		return args, errors.Join(err, f.Close())
	}
	return k
}

// startCache starts Skerry as a cache of the registry at the address far.
func startCache(ctx context.Context, program, far, dir string, o clientOptions) (*Server, error) {
	s, err := start(ctx, skerryKind(program), dir, o)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "objects.yaml")
	err = os.WriteFile(path, fmt.Appendf(nil, `apiVersion: config.openshift.io/v1
kind: Image
metadata: {name: cluster}
spec: {registrySources: {insecureRegistries: ['%[1]s']}}
---
apiVersion: skerry.dev/v1
kind: Upstream
metadata: {name: far}
spec: {registry: '%[1]s'}
`, far), 0o644)
	if err == nil {
		_, err = s.command("apply", "-f", path)
	}
	if err != nil {
		s.kill()
		return nil, err
	}
	return s, nil
}

// pull pulls the image as a client does that has nothing of it, and tells what that cost.
func pull(ctx context.Context, s *Server, line *Line, repo string) (p pullCost, err error) {
	before, err := s.spent()
	if err != nil {
		return p, err
	}
	came, began := line.came.Load(), time.Now()
	r := request{method: http.MethodGet, path: "/v2/"}
	if _, err := s.client.expect(ctx, r, http.StatusOK, io.Discard); err != nil {
		return p, err // clients look whether it is a registry, and whom it trusts
	}
	r = request{method: http.MethodGet, path: "/v2/" + repo + "/manifests/v1", kind: acceptManifests}
	var text strings.Builder
	if _, err := s.client.expect(ctx, r, http.StatusOK, &text); err != nil {
		return p, err
	}
	var m ocispec.Manifest
	if err := json.Unmarshal([]byte(text.String()), &m); err != nil {
		return p, err
	}
	g, each := errgroup.WithContext(ctx)
	g.SetLimit(cacheClients)
	for _, l := range append(m.Layers, m.Config) {
		g.Go(func() error { return s.client.blob(each, repo, l.Digest, l.Size) })
	}
	if err := g.Wait(); err != nil {
		return p, err
	}
	p.wall = time.Since(began)
	if err := rest(ctx, settle); err != nil {
		return p, err
	}
	after, err := s.spent()
	p.line = line.came.Load() - came
	p.cpu = after.cpu - before.cpu
	p.disk = after.disk - before.disk
	return p, err
}

// blob reads a blob to its end.
func (c *Client) blob(ctx context.Context, repo string, d digest.Digest, size int64) error {
	r := request{method: http.MethodGet, path: "/v2/" + repo + "/blobs/" + d.String()}
	a, err := c.expect(ctx, r, http.StatusOK, io.Discard)
	if err == nil && a.read != size {
		err = fmt.Errorf("blob %s has %d bytes, want %d", d, a.read, size)
	}
	return err
}

// spent is what a server has used so far; nothing if it is no process of ours.
func (s *Server) spent() (p pullCost, err error) {
	if s.cmd == nil {
		return p, nil
	}
	if p.cpu, err = cpuTime(s.pid); err == nil {
		p.disk, err = written(s.pid)
	}
	return p, err
}
