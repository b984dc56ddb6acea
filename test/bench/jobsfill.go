package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/meta"
)

// A grownRegistry describes the content for make large. A fifth of the images are in large repositories, of which
// grownRepo is the first. Each other repository has 40. An image has its own configuration and layer, and 7 to 11
// shared layers. 5 % are in an index, and 10 % are signed.
type grownRegistry struct{ images int }

const (
	sharedLayers = 11
	// grownRounds is how often the fill visits each small repository. So its records are scattered, as after years.
	grownRounds = 50
	// grownRepoMax is the highest number of images in a repository.
	grownRepoMax = 50_000
)

func (g grownRegistry) smallRepos() int { return g.images / grownRounds }

func smallRepo(n int) string { return fmt.Sprintf("team%d/app%d", n/20, n) }

func (g grownRegistry) largeRepos() int { return (g.images/5 + grownRepoMax - 1) / grownRepoMax }

func grownRepoName(n int) string {
	if n == 0 {
		return grownRepo
	}
	return fmt.Sprint(grownRepo, n)
}

func sharedLayer(n int) []byte { return fmt.Append(nil, "shared layer ", n) }

func ownLayer(image int) []byte { return fmt.Append(nil, "layer of image ", image) }

// name returns the repository and tag of image i. Retention deletes the half with "pr-", and the pruner the tenth that
// had the tag "nightly". stays is true for the rest.
func (g grownRegistry) name(i int) (repo, tag string, stays bool) {
	round, n := i/g.smallRepos(), i%g.smallRepos()
	repo = smallRepo(n)
	if (round/10+n)%5 == 0 {
		repo = grownRepoName(n / 5 % g.largeRepos())
	}

	switch {
	case round%2 == 1:
		return repo, fmt.Sprint("pr-", i), false
	case round%10 == 0:
		return repo, "nightly", false
	default:
		return repo, fmt.Sprint("v", i), true
	}
}

// fill makes the directory of a stopped node, unless an earlier run has made it.
func (g grownRegistry) fill(ctx context.Context, program, dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	unfinished := dir + ".tmp"
	if err := os.RemoveAll(unfinished); err != nil {
		return err
	}

	s, err := start(ctx, nodeKind(program, 1, nil), unfinished, clientOptions{TLS: true})
	if err != nil {
		return err
	}
	defer s.kill()
	if err := pushImage(ctx, s, grownRepo, "first", newImage(5, 0)); err != nil {
		return err
	}

	err = s.plant(ctx, func(ctx context.Context, m *meta.Store) error {
		p := grownPlanter{g, s, m}
		if err := together(ctx, plantersMax, g.smallRepos()+g.largeRepos(), p.plantShared); err != nil {
			return err
		}
		return together(ctx, plantersMax, g.images, p.plantImage)
	})
	if err != nil {
		return err
	}
	return os.Rename(unfinished, dir)
}

// copyFilled copies the result of fill to dir. Blobs become hard links.
func copyFilled(ctx context.Context, filled, dir string) error {
	const script = `mkdir -p "$1" && tar -C "$0" --exclude=data/storage/blobs -cS data | tar -C "$1" -x &&
		find "$1" -type f -size +1M -exec dd of={} ` + uncached + ` ';' &&
		cp -al "$0/data/storage/blobs" "$1/data/storage/"`
	return copyWith(ctx, script, filled, dir)
}

// copyProgram gives a node its own file of the program, as dir/skerry.
func copyProgram(ctx context.Context, program, dir string) error {
	const script = `mkdir -p "$1" && cp --remove-destination "$0" "$1/skerry" && dd of="$1/skerry" ` + uncached
	return copyWith(ctx, script, program, dir)
}

// uncached makes dd remove a file from the page cache, because a cgroup does not count the pages that another one has
// read or written.
const uncached = "oflag=nocache conv=notrunc,fdatasync count=0 status=none"

func copyWith(ctx context.Context, script, from, to string) error {
	if out, err := exec.CommandContext(ctx, "sh", "-c", script, from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", filepath.Base(from), err, out)
	}
	return nil
}

// A grownPlanter writes a grownRegistry into a stopped server.
type grownPlanter struct {
	grownRegistry
	server *Server
	store  *meta.Store
}

// plantShared links the shared layers to repository n. The large ones follow the small ones.
func (p grownPlanter) plantShared(ctx context.Context, n int) (err error) {
	for i := range sharedLayers {
		if n >= p.smallRepos() {
			err = p.plantBlobs(ctx, grownRepoName(n-p.smallRepos()), sharedLayer(i))
		} else {
			err = plantBlob(ctx, p.store, smallRepo(n), sharedLayer(i))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p grownPlanter) plantBlobs(ctx context.Context, repo string, blobs ...[]byte) error {
	for _, blob := range blobs {
		if err := errors.Join(p.server.plantFile(blob), plantBlob(ctx, p.store, repo, blob)); err != nil {
			return err
		}
	}
	return nil
}

func (p grownPlanter) plantImage(ctx context.Context, i int) error {
	repo, tag, _ := p.name(i)
	tags := []meta.Tag{meta.Tag(tag)}
	image, err := p.prepareManifest(ctx, repo, ownLayer(i), sharedLayers-i%5, nil)
	if err != nil {
		return err
	}
	described := describe(manifestType, image.Payload)

	var all []meta.PutManifest
	switch (i + i/p.smallRepos()) % 20 {
	case 0:
		index := ocispec.Index{
			MediaType: indexType, Manifests: []ocispec.Descriptor{described},
			SchemaVersion: 2,
		}
		put := meta.PutManifest{MediaType: indexType, Manifests: []digest.Digest{described.Digest}, Tags: tags}
		put.Payload, err = json.Marshal(index)
		all = append(all, image, put)
	case 1, 2:
		var signature meta.PutManifest
		signature, err = p.prepareManifest(ctx, repo, fmt.Append(nil, "signature ", i), 0, &described)
		image.Tags, signature.Subject = tags, described.Digest
		all = append(all, image, signature)
	default:
		image.Tags = tags
		all = append(all, image)
	}
	if err != nil {
		return err
	}

	for _, put := range all {
		put.Repo, put.Digest, put.Actor = meta.RepoName(repo), digest.FromBytes(put.Payload), account
		if err := p.store.PutManifest(ctx, put); err != nil {
			return err
		}
	}
	return nil
}

// prepareManifest plants a layer and a configuration, and returns a manifest with these and some shared layers.
func (p grownPlanter) prepareManifest(
	ctx context.Context, repo string, layer []byte, shared int, subject *ocispec.Descriptor,
) (put meta.PutManifest, err error) {
	config := fmt.Appendf(nil, `{"architecture":"amd64","os":"linux","author":%q}`, layer)
	if err := p.plantBlobs(ctx, repo, config, layer); err != nil {
		return put, err
	}

	m := ocispec.Manifest{MediaType: manifestType, Subject: subject}
	m.SchemaVersion, m.Config = 2, describe(ocispec.MediaTypeImageConfig, config)
	for n := range shared {
		m.Layers = append(m.Layers, describe(ocispec.MediaTypeImageLayerGzip, sharedLayer(n)))
	}
	m.Layers = append(m.Layers, describe(ocispec.MediaTypeImageLayerGzip, layer))

	put = meta.PutManifest{MediaType: manifestType, Blobs: []digest.Digest{m.Config.Digest}}
	for _, l := range m.Layers {
		put.Blobs = append(put.Blobs, l.Digest)
	}
	put.Payload, err = json.Marshal(m)
	return put, err
}

func describe(mediaType string, content []byte) ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}
}
