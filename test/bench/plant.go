package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// perRepository is how many manifests share a repository where there are many.
const perRepository = 1000

// plantMany gives a server that has taken nothing yet n tagged manifests of one image's
// blobs, and stops it. The image is pushed; the rest is planted.
func plantMany(ctx context.Context, s *Server, n int) error {
	repo := func(i int) string { return fmt.Sprint("many/r", i) }
	return plantImages(ctx, s, (n+perRepository-1)/perRepository, repo, n, func(i int) (string, string) {
		return repo(i / perRepository), fmt.Sprint("v", i%perRepository)
	})
}

// plantImages is plantMany for repositories called repo(0), repo(1), … and manifests with
// the names in(0), in(1), …: a repository and a tag.
func plantImages(
	ctx context.Context, s *Server, repos int, repo func(int) string, n int, in func(int) (repo, tag string),
) error {
	image := newImage(5, 0)
	if err := pushImage(ctx, s, repo(0), "first", image); err != nil {
		return s.explain(err)
	}
	return s.plant(ctx, func(ctx context.Context, m *meta.Store) error {
		err := together(ctx, plantersMax, 2*repos, func(ctx context.Context, i int) error {
			return plantBlob(ctx, m, repo(i/2), [][]byte{image.Config, image.Layer}[i%2])
		})
		if err != nil {
			return err
		}
		return together(ctx, plantersMax, n, func(ctx context.Context, i int) error {
			image := image
			image.Manifest = manifest(image.Config, image.Layer, fmt.Sprint(i))
			repo, tag := in(i)
			return plantImage(ctx, m, repo, tag, image)
		})
	})
}

// distinctImage returns image i of a series that shares one layer. Each has its own manifest and configuration.
func distinctImage(i int) Image {
	image := Image{Config: newImage(7, i).Config, Layer: []byte("a layer")}
	image.Manifest = manifest(image.Config, image.Layer, fmt.Sprint(i))
	return image
}

// plantDistinct is plantImages for n distinct images, with the files of their configurations.
func plantDistinct(ctx context.Context, s *Server, n int, in func(int) (repo, tag string)) error {
	repo, tag := in(0)
	if err := pushImage(ctx, s, repo, tag, distinctImage(0)); err != nil {
		return s.explain(err)
	}
	return s.plant(ctx, func(ctx context.Context, m *meta.Store) error {
		return together(ctx, plantersMax, n-1, func(ctx context.Context, i int) error {
			image := distinctImage(i + 1)
			repo, tag := in(i + 1)
			return errors.Join(s.plantFile(image.Config), plantBlob(ctx, m, repo, image.Config),
				plantBlob(ctx, m, repo, image.Layer), plantImage(ctx, m, repo, tag, image))
		})
	})
}

// plantFile writes the bytes of a blob.
func (s *Server) plantFile(blob []byte) error {
	name := digest.FromBytes(blob).Encoded()
	dir := filepath.Join(filepath.Dir(s.logPath), "data", "storage", "blobs", "sha256", name[:2])
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name), blob, 0o600)
}

// plantersMax is how many commands are applied in one transaction at most.
const plantersMax = 256

// plant stops the server and writes into its metadata what pushes would have left there.
// Half a million pushes take a quarter of an hour, and this less than a minute.
func (s *Server) plant(ctx context.Context, fill func(context.Context, *meta.Store) error) (err error) {
	if err := s.stop(); err != nil {
		return err
	}
	data := filepath.Join(filepath.Dir(s.logPath), "data")
	log := slog.New(slog.DiscardHandler)
	id, err := os.ReadFile(filepath.Join(data, "node-id"))
	if err != nil {
		return fmt.Errorf("find out whose metadata these are: %w", err)
	}
	db, err := meta.OpenDB(meta.DBConfig{Dir: filepath.Join(data, "meta"), Log: log})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	commands := make(batchProposer, plantersMax)
	checkpoints, stop := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return db.Run(checkpoints) })
	group.Go(func() error { return commands.apply(db) })
	group.Go(func() error {
		defer stop()
		defer close(commands)
		return fill(ctx, meta.NewStore(db, commands, meta.StoreConfig{}))
	})
	if err := group.Wait(); err != nil {
		return err
	}
	// The log knows nothing of this. As after the restore of a backup, a new one begins here: a
	// registry of that size has cut its log long ago, and a node that joins needs a snapshot.
	logs := filepath.Join(data, "raft")
	if err := os.RemoveAll(logs); err != nil {
		return err
	}
	index, position := db.Position()
	_, n := binary.Uvarint(position[1:]) // the index, after the version of the encoding
	position = append(binary.AppendUvarint(position[:1:1], index), position[1+n:]...)
	position, err = raft.Seed(raft.SeedConfig{Dir: logs, NodeID: strings.TrimSpace(string(id)), Log: log}, position)
	if err != nil {
		return err
	}
	return db.Checkpoint(index, position)
}

// A batchProposer has commands that wait for the next transaction.
type batchProposer chan proposal

type proposal struct {
	command []byte
	result  chan []byte
}

var _ meta.Proposer = batchProposer(nil)

// Propose implements meta.Proposer.
func (p batchProposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	c := proposal{command, make(chan []byte, 1)}
	p <- c // has room for all that wait
	select {
	case result := <-c.result:
		return result, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// apply applies commands until there are no more.
func (p batchProposer) apply(db *meta.DB) error {
	index, _ := db.Position()
	for first := range p {
		waiting := []proposal{first}
		for len(p) > 0 {
			waiting = append(waiting, <-p)
		}
		var indexes []uint64
		var commands [][]byte
		for _, c := range waiting {
			index++
			indexes = append(indexes, index)
			commands = append(commands, c.command)
		}
		results, err := db.Apply(indexes, commands, nil)
		if err != nil {
			return err
		}
		for i, c := range waiting {
			c.result <- results[i]
		}
	}
	return nil
}

// plantBlob is what the push of a blob leaves, except its bytes.
func plantBlob(ctx context.Context, m *meta.Store, repo string, blob []byte) error {
	return m.LinkBlob(ctx, meta.RepoName(repo), digest.FromBytes(blob), int64(len(blob)), account)
}

// plantImage is what the push of an image's manifest leaves. Its blobs are there. Spaces separate the tags.
func plantImage(ctx context.Context, m *meta.Store, repo, tags string, image Image) error {
	var all []meta.Tag
	for tag := range strings.FieldsSeq(tags) {
		all = append(all, meta.Tag(tag))
	}
	return m.PutManifest(ctx, meta.PutManifest{
		Repo: meta.RepoName(repo), Tags: all, Actor: account,
		Digest: digest.FromBytes(image.Manifest), MediaType: manifestType, Payload: image.Manifest,
		Blobs: []digest.Digest{digest.FromBytes(image.Config), digest.FromBytes(image.Layer)},
	})
}
