package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// intoDistribution compares skerry bundle load with skopeo sync, for a few large images and for many small ones.
func (b *bundleBench) intoDistribution(ctx context.Context, opts Options, w io.Writer) error {
	const smallImages, smallBytes = 30, 1 << 20
	program, err := filepath.Abs(opts.Distribution)
	if err != nil {
		return err
	}
	fmt.Fprint(w, "| Images | skerry bundle load | skopeo sync --preserve-digests |\n|---|---|---|\n")
	for _, set := range []struct{ images, bytes int64 }{{bundleImages, b.bytes}, {smallImages, smallBytes}} {
		dir := b.at(fmt.Sprint(set.images))
		if err := b.writeBoth(ctx, dir, set.images, set.bytes); err != nil {
			return err
		}
		commands := [][]string{
			{b.skerry, "bundle", "load", filepath.Join(dir, wholeDir), "--registry", "HOST", "--insecure", "HOST"},
			{
				"skopeo", "sync", "--preserve-digests", "--src", "dir", "--dest", "docker", "--dest-tls-verify=false",
				filepath.Join(dir, skopeoDir), "HOST/bench",
			},
		}
		var took [2][]loadCost
		for turn := range 2 * opts.Rounds {
			l, err := b.fill(ctx, program, set.images*set.bytes, commands[turn%2])
			if err != nil {
				return err
			}
			took[turn%2] = append(took[turn%2], l)
		}
		fmt.Fprintf(w, "| %d of %s | %s | %s |\n", set.images, size(float64(set.bytes)), middling(took[0]), middling(took[1]))
	}
	return nil
}

// writeBoth writes the same images below dir, as a bundle and as a directory of skopeo.
func (b *bundleBench) writeBoth(ctx context.Context, dir string, images, bytes int64) error {
	near, err := start(ctx, skerryKind(b.skerry), filepath.Join(dir, "near"), clientOptions{Large: true})
	if err != nil {
		return err
	}
	defer b.remove(near)
	noise := Noise{block: noiseBlock()}
	create := []string{"bundle", "create", filepath.Join(dir, wholeDir)}
	for i := range images {
		repo := fmt.Sprint("bench/image-", i)
		if _, err := noise.push(ctx, near.client, repo, "v1", bytes, nil); err != nil {
			return near.explain(err)
		}
		if err := near.syncTo(ctx, repo+":v1", filepath.Join(dir, skopeoDir)); err != nil {
			return err
		}
		create = append(create, repo+":v1")
	}
	_, err = near.command(create...)
	return err
}

// fill runs a command against an empty Distribution. HOST at the start of an argument stands for its address.
func (b *bundleBench) fill(ctx context.Context, program string, bytes int64, command []string) (loadCost, error) {
	dir, err := os.MkdirTemp(b.dir, "far-")
	if err != nil {
		return loadCost{}, err
	}
	far, err := start(ctx, anyDistributionKind(program), dir, clientOptions{})
	if err != nil {
		return loadCost{}, err
	}
	defer b.remove(far)
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	for i, arg := range c.Args {
		if rest, is := strings.CutPrefix(arg, "HOST"); is {
			c.Args[i] = strings.TrimPrefix(far.client.base, "http://") + rest
		}
	}
	l, err := spentBy(c)
	l.bytes = bytes
	return l, err
}

// anyDistributionKind leaves out the setting that Distribution 2 rejects.
func anyDistributionKind(program string) Kind {
	k := distributionKind(program, false)
	k.arguments = func(dir, addr string, _ bool) ([]string, error) {
		config := fmt.Sprintf(distributionConfig, dir, addr, distributionSecret)
		config = strings.Replace(config, "  tag: {concurrencylimit: 8}\n", "", 1)
		path := filepath.Join(dir, "config.yml")
		return []string{"serve", path}, os.WriteFile(path, []byte(config), 0o644)
	}
	return k
}
