package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// This work is known to grow with the size of a registry:
//
//   - The pruner's forecast. It reads all tags. From 5,000 tags and manifests on, the status reuses it for up to an
//     hour.
//   - Webhooks. Each reads all tags on a new leader.
//   - Scans. A push reads its entire repository, and all repositories with absent layers. The status checks the use of
//     each image with a fixable critical vulnerability, and adds up cached totals of all repositories.
//   - Rollouts. A push reads all tags of its repository if a rollout names it. Each change also reads a rollout's
//     repositories with withdrawn images, and those whose imported tags it orders by date.
//   - Image streams. The first table row after a start or a prune reads all tags. So do watches, changes through the
//     Kubernetes API, and imagestreamimages. Each read also copies the stream's object, which has at most 1 MiB.
//   - skerry ls. The first list parses each manifest and opens each configuration. The node then caches sizes and
//     platforms for 100,000 images, in an estimated 11 MB. A multi-platform image is parsed for each list.
//   - _catalog. If a role's pattern starts with a wildcard, or if a Kubernetes cluster grants access, the node checks
//     every name.
//   - skerry disk. Each call reads all images. It took 0.1 s of CPU with 20,000 tags, and 1.4 s with 200,000.
//   - skerry prune. Its CPU time is proportional to the number of images, even in one large repository.

const (
	// grownRepo is the repository with many tags.
	grownRepo = "large/app"
	streamAPI = "/apis/image.openshift.io/v1/namespaces/large/"
	asTable   = "application/json;as=Table;v=v1;g=meta.k8s.io"
	// afterStart includes the first spare copy of planted metadata, which a node begins after five seconds.
	afterStart = 10 * time.Second
)

func growthRows() []Row {
	return []Row{
		{Name: "stream-tag", What: "one image stream tag", Unit: perOp},
		{Name: "stream-page", What: "a page of 100 image stream tags", Unit: perOp},
		{Name: "stream-row", What: "the row of the image stream", Unit: perOp},
		{Name: "stream-row-push", What: "move a tag, and get that row", Unit: perOp},
		{Name: "stream-row-first", What: "the first row after a start", Unit: perOp},
		{Name: "ls", What: "skerry ls REPOSITORY", Unit: perOp},
		{Name: "ls-first", What: "the first such list after a start", Unit: perOp},
		{Name: "catalog-team", What: "_catalog for one team of ten repositories", Unit: perOp},
		{Name: "prune-one", What: "skerry prune, one repository", Unit: perOp},
		{Name: "prune-many", What: "skerry prune, ten images in each repository", Unit: perOp},
		{Name: "user-import", What: "skerry user import", Unit: perOp},
		{Name: "on-push", What: "all features on, ten tags for each image: a push, and the work that follows", Unit: perOp},
		{Name: "on-pull", What: "the same: a pull", Unit: perOp},
		{Name: "on-status", What: "the same: the status", Unit: perOp},
		{Name: "on-idle", What: "the same: an idle minute", Unit: perOp},
	}
}

// A growthBench measures the same work in a large registry and in one of a tenth of its size.
type growthBench struct {
	*Bench
	sizes [2]int // the number of images on each side
}

func benchGrowth(ctx context.Context, opts Options, stdout, progress io.Writer) (err error) {
	if opts.Skerry, err = filepath.Abs(opts.Skerry); err != nil {
		return fmt.Errorf("find program: %w", err)
	}
	dir, err := makeWorkspace(opts.Dir, "bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	opts.Before, opts.Distribution = opts.Skerry, opts.Skerry
	b := &Bench{opts: opts, dir: dir, progress: progress, results: map[string]*Result{}, report: newReport(opts, dir)}
	g := growthBench{b, [2]int{20_000, 2000}}
	if opts.Quick {
		g.sizes = [2]int{2000, 200}
	}
	b.report.Names = [2]string{count(g.sizes[0]), count(g.sizes[1])}
	b.report.rows = growthRows()
	parts := []func(context.Context) error{g.oneRepository, g.oneTeam, g.prune, g.importUsers, g.allFeatures}
	for _, measure := range parts {
		if err := measure(ctx); err != nil {
			return err
		}
	}
	return publish(b.finish(), opts, stdout)
}

// withImages is [Bench.withPair] for registries with distinct images.
func (g growthBench) withImages(ctx context.Context, in func(int) (repo, tag string), do func(*Pair) error) error {
	return g.withPair(ctx, clientOptions{}, func(p *Pair) error {
		for side, s := range p.servers {
			if err := plantDistinct(ctx, s, g.sizes[side], in); err != nil {
				return fmt.Errorf("make images: %w", err)
			}
			defer func() { p.servers[side].kill() }() // a restart replaces s
		}
		if err := g.restart(ctx, p); err != nil {
			return err
		}
		return do(p)
	})
}

// restart empties the caches of both servers, and lets the work of a start pass.
func (g growthBench) restart(ctx context.Context, p *Pair) error {
	for side, old := range p.servers {
		if err := old.stop(); err != nil {
			return err
		}
		s, err := start(ctx, old.kind, g.place(p.dir, side), clientOptions{})
		if err != nil {
			return err
		}
		p.servers[side] = s
	}
	return rest(ctx, afterStart)
}

// cold measures work that a pair can do only once. In each round, prepare calls measure with a pair.
func (g growthBench) cold(ctx context.Context, w Work, prepare func(measure func(*Pair) error) error) error {
	if !g.wants(w.row) {
		return nil
	}
	w.clients, w.once = 1, true
	for range g.opts.Rounds {
		err := prepare(func(p *Pair) error {
			samples, err := g.round(ctx, p, w)
			for side, sample := range samples {
				g.add(w.row, side, sample)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	g.say(w.row)
	return nil
}

// running returns the operation that runs a command. Its output must contain want.
func running(want string, args ...string) Op {
	return func(ctx context.Context, s *Server, _ int) error {
		out, err := s.commandContext(ctx, args...)
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("the output of %v lacks %q: %.300s", args, want, out)
		}
		return err
	}
}

// getting returns the operation that reads a path in a media type.
func getting(path, kind string) Op {
	return func(ctx context.Context, s *Server, _ int) error {
		_, err := s.client.expect(ctx, request{method: http.MethodGet, path: path, kind: kind}, http.StatusOK, io.Discard)
		return err
	}
}

// oneRepository measures the reads of a repository in which each image has a tag.
func (g growthBench) oneRepository(ctx context.Context) error {
	if !g.wants("stream-tag", "stream-page", "stream-row", "stream-row-push", "stream-row-first", "ls", "ls-first") {
		return nil
	}
	row := getting(streamAPI+"imagestreams", asTable)
	ls := running("linux/amd64", "ls", grownRepo)
	pushAndRow := func(ctx context.Context, s *Server, i int) error {
		if err := s.client.putManifest(ctx, grownRepo, "v0", manifestType, distinctImage(i%100).Manifest); err != nil {
			return err
		}
		return row(ctx, s, i)
	}
	return g.withImages(ctx, func(i int) (string, string) { return grownRepo, fmt.Sprint("v", i) }, func(p *Pair) error {
		restarted := func(measure func(*Pair) error) error {
			if err := g.restart(ctx, p); err != nil {
				return err
			}
			return measure(p)
		}
		for _, w := range []Work{{row: "stream-row-first", op: row}, {row: "ls-first", op: ls}} {
			if err := g.cold(ctx, w, restarted); err != nil {
				return err
			}
		}
		return g.compare(ctx, p,
			Work{row: "ls", clients: 1, op: ls},
			Work{row: "stream-tag", clients: 1, op: getting(streamAPI+"imagestreamtags/app:v77", "")},
			Work{row: "stream-page", clients: 1, op: getting(streamAPI+"imagestreamtags?limit=100", "")},
			Work{row: "stream-row", clients: 1, op: row},
			Work{row: "stream-row-push", clients: 1, op: pushAndRow, writes: true},
		)
	})
}

// oneTeam measures the catalog of a token for one team. Each image has its own repository.
func (g growthBench) oneTeam(ctx context.Context) error {
	if !g.wants("catalog-team") {
		return nil
	}
	in := func(i int) (string, string) { return fmt.Sprintf("team%02d/r%d", i/10, i), "latest" }
	return g.withImages(ctx, in, func(p *Pair) (err error) {
		for _, s := range p.servers {
			if s.client, err = limited(ctx, s); err != nil {
				return err
			}
		}
		return g.compare(ctx, p, Work{row: "catalog-team", clients: 1, op: getting("/v2/_catalog", "")})
	})
}

// prune measures the deletion of nine of the ten revisions of each tag.
func (g growthBench) prune(ctx context.Context) error {
	op := running("large/", "prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s")
	for row, in := range map[string]func(int) (string, string){
		"prune-one":  func(i int) (string, string) { return grownRepo, fmt.Sprint("v", i/10) },
		"prune-many": func(i int) (string, string) { return fmt.Sprint("large/r", i/10), "latest" },
	} {
		filled := func(measure func(*Pair) error) error { return g.withImages(ctx, in, measure) }
		if err := g.cold(ctx, Work{row: row, op: op, writes: true}, filled); err != nil {
			return err
		}
	}
	return nil
}

// importUsers measures the import of one user for every four images of the other rows.
func (g growthBench) importUsers(ctx context.Context) error {
	file := func(s *Server) string { return filepath.Join(filepath.Dir(s.logPath), "htpasswd") }
	w := Work{row: "user-import", writes: true, op: func(ctx context.Context, s *Server, i int) error {
		return running("created", "user", "import", file(s))(ctx, s, i)
	}}
	return g.cold(ctx, w, func(measure func(*Pair) error) error {
		return g.withPair(ctx, clientOptions{}, func(p *Pair) error {
			for side, s := range p.servers {
				var lines []byte
				for i := range g.sizes[side] / 4 {
					lines = fmt.Appendf(lines, "user%d:$2y$05$%053d\n", i, i)
				}
				if err := os.WriteFile(file(s), lines, 0o600); err != nil {
					return err
				}
			}
			return measure(p)
		})
	})
}
