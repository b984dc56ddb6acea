package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// bundleImages is how many images a bundle has, of Sizes.Large bytes each.
	bundleImages = 4
	// bundleSpeed is what a load should reach of the disk's own speed, bundleExtra how much disk it may need for a
	// while beside what stays.
	bundleSpeed, bundleExtra = 0.80, 0.05
	// weighEvery is how often the disk that a registry takes is looked at.
	weighEvery = 20 * time.Millisecond
)

// benchBundle measures how fast images come from a disk into a registry: as a bundle, as skopeo brings them, and as
// cp copies the same bytes and syncs them.
func benchBundle(ctx context.Context, opts Options, stdout, progress io.Writer) (err error) {
	program, err := filepath.Abs(opts.Skerry)
	if err != nil {
		return err
	}
	dir, err := makeWorkspace(opts.Dir, "bundle-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &bundleBench{skerry: program, dir: dir, bytes: opts.Sizes.Large}
	fmt.Fprintln(progress, "making images")
	if opts.Distribution != "" {
		return b.intoDistribution(ctx, opts, stdout)
	}
	if err := b.prepare(ctx); err != nil {
		return err
	}
	for round := range opts.Rounds + 1 {
		if err := b.round(ctx); err != nil {
			return err
		}
		if round == 0 { // to warm up
			b.ways = [2][3][]loadCost{}
		}
		fmt.Fprintf(progress, "round %d of %d\n", round, opts.Rounds)
	}
	return b.table(stdout)
}

// A bundleBench is one run of it.
type bundleBench struct {
	skerry string
	dir    string
	bytes  int64 // of an image
	ways   [2][3][]loadCost
}

// What is loaded, and how.
const (
	wholeBundle, deltaBundle      = 0, 1
	byCopy, bySkopeo, byLoad      = 0, 1, 2
	wholeDir, deltaDir, skopeoDir = "whole", "delta", "skopeo"
)

// loadCost is what it took to bring images from a disk.
type loadCost struct {
	wall, cpu time.Duration
	bytes     int64 // that were brought
	extra     int64 // on the disk for a while, beside what stays
	disk      int64 // that were written
}

// prepare has two versions of images on a disk: as bundles, the second with what is new alone, and as skopeo writes the
// first.
func (b *bundleBench) prepare(ctx context.Context) error {
	near, err := start(ctx, skerryKind(b.skerry), filepath.Join(b.dir, "near"), clientOptions{Large: true})
	if err != nil {
		return err
	}
	defer near.kill()
	noise := Noise{block: noiseBlock()}
	first := []string{"bundle", "create", b.at(wholeDir)}
	second := []string{"bundle", "create", b.at(deltaDir)}
	for i := range bundleImages {
		repo := fmt.Sprint("bench/image-", i)
		m, err := noise.push(ctx, near.client, repo, "v1", b.bytes, nil)
		if err != nil {
			return near.explain(err)
		}
		first = append(first, repo+":v1")
		if err := near.syncTo(ctx, repo+":v1", b.at(skopeoDir)); err != nil {
			return err
		}
		if _, err := noise.push(ctx, near.client, repo, "v2", b.bytes, m.Layers[1:]); err != nil {
			return near.explain(err)
		}
		second = append(second, repo+":v2")
	}
	if _, err := near.command(first...); err != nil {
		return err
	}
	have := b.at("have.json")
	if err := b.have(ctx, have); err != nil {
		return err
	}
	_, err = near.command(append(second, "--base", have)...)
	return err
}

// syncTo copies an image of the server into a directory of skopeo.
func (s *Server) syncTo(ctx context.Context, image, dir string) error {
	source := strings.TrimPrefix(s.client.base, "http://") + "/" + image
	if _, err := spentBy(exec.CommandContext(ctx, "skopeo", "sync", "--src", "docker", "--dest", "dir",
		"--src-tls-verify=false", "--src-creds", account+":"+s.client.password, source, dir)); err != nil {
		return fmt.Errorf("%w (make bench-bundle installs skopeo)", err)
	}
	return nil
}

func (b *bundleBench) at(name string) string { return filepath.Join(b.dir, name) }

// have lists what a registry has into which the whole bundle was loaded.
func (b *bundleBench) have(ctx context.Context, file string) error {
	far, err := b.registry(ctx)
	if err != nil {
		return err
	}
	defer b.remove(far)
	if _, err := far.command("bundle", "load", b.at(wholeDir)); err != nil {
		return err
	}
	_, err = far.command("bundle", "have", file)
	return err
}

func (b *bundleBench) registry(ctx context.Context) (*Server, error) {
	dir, err := os.MkdirTemp(b.dir, "far-")
	if err != nil {
		return nil, err
	}
	return start(ctx, skerryKind(b.skerry), dir, clientOptions{})
}

func (b *bundleBench) remove(s *Server) {
	s.kill()
	_ = os.RemoveAll(filepath.Dir(s.logPath)) // all goes at the end
}

// round brings the images in each way, into registries that have none.
func (b *bundleBench) round(ctx context.Context) error {
	far, err := b.registry(ctx)
	if err != nil {
		return err
	}
	defer b.remove(far)
	for what, dir := range []string{wholeBundle: wholeDir, deltaBundle: deltaDir} {
		copied, err := b.copy(ctx, b.at(dir))
		if err != nil {
			return err
		}
		took, err := far.takes(ctx, copied.bytes, exec.CommandContext(ctx, b.skerry, "bundle", "load", b.at(dir),
			"--data", filepath.Join(filepath.Dir(far.logPath), "data")))
		if err != nil {
			return err
		}
		b.ways[what][byCopy] = append(b.ways[what][byCopy], copied)
		b.ways[what][byLoad] = append(b.ways[what][byLoad], took)
	}
	other, err := b.registry(ctx)
	if err != nil {
		return err
	}
	defer b.remove(other)
	to := strings.TrimPrefix(other.client.base, "http://") + "/bench"
	skopeo := exec.CommandContext(ctx, "skopeo", "sync", "--src", "dir", "--dest", "docker", "--dest-tls-verify=false",
		"--dest-creds", account+":"+other.client.password, b.at(skopeoDir), to)
	took, err := other.takes(ctx, b.ways[wholeBundle][byCopy][0].bytes, skopeo)
	b.ways[wholeBundle][bySkopeo] = append(b.ways[wholeBundle][bySkopeo], took)
	return err
}

// copy copies the files of a directory, and waits until they are on the disk.
func (b *bundleBench) copy(ctx context.Context, from string) (l loadCost, err error) {
	to := b.at("copy")
	defer func() { err = errors.Join(err, os.RemoveAll(to)) }()
	l, err = spentBy(exec.CommandContext(ctx, "sh", "-c", `cp -r "$0" "$1" && sync "$1"/* "$1"`, from, to))
	if err != nil {
		return l, err
	}
	l.bytes, err = weight(to)
	return l, err
}

// spentBy runs a command, and tells what it took.
func spentBy(c *exec.Cmd) (l loadCost, err error) {
	began := time.Now()
	out, err := c.CombinedOutput()
	l.wall = time.Since(began)
	if err != nil {
		return l, fmt.Errorf("%s: %w: %s", strings.Join(c.Args[:min(3, len(c.Args))], " "), err, out)
	}
	l.cpu = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	return l, nil
}

// takes runs a command that brings so many bytes into the registry, and tells what both took.
func (s *Server) takes(ctx context.Context, bytes int64, c *exec.Cmd) (l loadCost, err error) {
	if err := rest(ctx, settle); err != nil {
		return l, err
	}
	data := filepath.Join(filepath.Dir(s.logPath), "data")
	before, err := weight(data)
	if err != nil {
		return l, err
	}
	was, err := s.spent()
	if err != nil {
		return l, err
	}
	watched := make(chan struct{})
	peak := make(chan int64, 1)
	go func() { // until watched is closed
		most := before
		for {
			if now, err := weight(data); err == nil {
				most = max(most, now)
			}
			select {
			case <-watched:
				peak <- most
				return
			case <-time.After(weighEvery):
			}
		}
	}()
	l, err = spentBy(c)
	close(watched)
	most := <-peak
	if err != nil {
		return l, s.explain(err)
	}
	if err := rest(ctx, settle); err != nil {
		return l, err
	}
	is, err := s.spent()
	l.cpu = l.cpu + is.cpu - was.cpu
	l.disk = is.disk - was.disk
	l.bytes, l.extra = bytes, max(0, most-before-bytes)
	return l, err
}

// weight is how many bytes of the disk the files in a directory take.
func weight(dir string) (n int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return ignoreGone(err)
		}
		info, err := d.Info()
		if err != nil {
			return ignoreGone(err)
		}
		if s, is := info.Sys().(*syscall.Stat_t); is {
			n += s.Blocks * 512
		}
		return nil
	})
	return n, err
}

// ignoreGone is an error but that a file was removed meanwhile.
func ignoreGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// table prints the medians, and whether the aims are met.
func (b *bundleBench) table(w io.Writer) error {
	fmt.Fprint(w, "| Images | cp and sync | skopeo sync | skerry bundle load | of the disk's speed | extra disk |\n"+
		"|---|---|---|---|---|---|\n")
	for what, name := range []string{wholeBundle: "all, ", deltaBundle: "a delta, "} {
		ways := b.ways[what]
		var speed, extra []float64
		for i, l := range ways[byLoad] {
			speed = append(speed, ways[byCopy][i].wall.Seconds()/l.wall.Seconds())
			extra = append(extra, float64(l.extra)/float64(l.bytes))
		}
		cells := []string{name + size(float64(ways[byCopy][0].bytes))}
		for _, all := range ways {
			cells = append(cells, middling(all))
		}
		cells = append(cells,
			verdict(spreadOf(speed), spreadOf(speed).Median >= bundleSpeed, bundleSpeed),
			verdict(spreadOf(extra), spreadOf(extra).Median <= bundleExtra, bundleExtra))
		if _, err := fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | ")); err != nil {
			return err
		}
	}
	return nil
}

func verdict(s Spread, met bool, aim float64) string {
	word := "MISS"
	if met {
		word = "OK"
	}
	return fmt.Sprintf("%.0f %% (%.0f–%.0f), aim %.0f %%: %s", 100*s.Median, 100*s.Min, 100*s.Max, 100*aim, word)
}

// middling is what the load took that had the median time.
func middling(all []loadCost) string {
	if len(all) == 0 {
		return "–"
	}
	slices.SortFunc(all, func(a, b loadCost) int { return int(a.wall - b.wall) })
	l := all[len(all)/2]
	text := fmt.Sprintf("%s, CPU %.1f s/GiB", short(l.wall), l.cpu.Seconds()/float64(l.bytes)*(1<<30))
	if l.disk > 0 {
		text += fmt.Sprintf(", %d MB to disk", l.disk/1e6)
	}
	return text
}
