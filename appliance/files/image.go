package files

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// An Image is a container image from which files are taken.
type Image struct {
	From     Registry
	Name     string
	Layers   []ocispec.Descriptor // the lowest first
	Progress Progress             // of the download of the layers; may be nil

	packed string // see [overlay]
}

// Extract selects files as a container of the image would see them, by the rules of [Collect]. Links may lead anywhere
// in the image. The layers and the files need room in [os.TempDir]. The caller must close the selection.
func (i Image) Extract(ctx context.Context, paths []string) (s *Selection, err error) {
	temp, err := os.MkdirTemp("", "skerry-")
	if err != nil {
		return nil, err
	}
	if s, err = i.extract(ctx, temp, paths); err != nil {
		if errors.Is(err, syscall.ENOSPC) {
			err = fmt.Errorf("%w; set TMPDIR to a directory with more free space", err)
		}
		return nil, errors.Join(fmt.Errorf("image %s: %w", i.Name, err), os.RemoveAll(temp))
	}
	s.temp = temp
	return s, nil
}

// extract reads each layer twice, because a link may name a file that has already passed.
func (i Image) extract(ctx context.Context, temp string, paths []string) (*Selection, error) {
	came := newTally(i.Progress, 0)
	view := newOverlay()
	view.packed = i.packed
	for _, l := range i.Layers {
		came.total += l.Size
	}
	saved := func(layer int) string { return filepath.Join(temp, "layer-"+strconv.Itoa(layer)) }
	for n, l := range i.Layers {
		err := i.fetch(ctx, l, saved(n), &share{of: came})
		if err == nil && i.packed != "" {
			err = checkArchive(l, saved(n))
		}
		if err == nil {
			err = readLayer(ctx, saved(n), func(at int, head *tar.Header, _ io.Reader) error {
				return view.add(place{n, at}, head)
			})
		}
		if err != nil {
			return nil, fmt.Errorf("layer %s: %w", l.Digest, err)
		}
	}
	s, err := choose(ctx, view, paths)
	if err != nil {
		return nil, err
	}
	wanted := make([]map[int]string, len(i.Layers))
	for k, f := range s.files {
		_, node, _ := view.resolve(f.path, true) // choose has found it
		p := node.bytes
		if wanted[p.layer] == nil {
			wanted[p.layer] = map[int]string{}
		}
		s.files[k].path = fmt.Sprintf("%s-%d", saved(p.layer), p.entry)
		wanted[p.layer][p.entry] = s.files[k].path
	}
	for n := range i.Layers {
		if err := errors.Join(copyOut(ctx, saved(n), wanted[n]), os.Remove(saved(n))); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// fetch saves a layer in a file, and verifies its digest.
func (i Image) fetch(ctx context.Context, l ocispec.Descriptor, file string, part *share) error {
	if err := l.Digest.Validate(); err != nil {
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	check, at := l.Digest.Verifier(), int64(0)
	err = i.From.Stream(ctx, i.Name, l, 0, func(p []byte) error {
		_, _ = check.Write(p) // never fails
		at += int64(len(p))
		part.reach(at)
		_, err := f.Write(p)
		return err
	})
	if err == nil && !check.Verified() {
		err = errors.New("the registry sent bytes that do not match the digest; run the command again")
	}
	return errors.Join(err, f.Close())
}

// readLayer calls each for the entries of a saved layer, with their numbers, until each returns [fs.SkipAll].
func readLayer(ctx context.Context, file string, each func(at int, head *tar.Header, content io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := bundle.Decompress(f)
	if err != nil {
		return err
	}
	defer content.Close()
	t := tar.NewReader(content)
	for at := 0; ctx.Err() == nil; at++ {
		head, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("not a layer of a container image (%w); for the files of an artifact, leave out --from", err)
		}
		if err := each(at, head, t); errors.Is(err, fs.SkipAll) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// copyOut writes the wanted entries of a saved layer to their files.
func copyOut(ctx context.Context, layer string, wanted map[int]string) error {
	left := len(wanted)
	if left == 0 {
		return nil
	}
	return readLayer(ctx, layer, func(at int, _ *tar.Header, content io.Reader) error {
		if wanted[at] == "" {
			return nil
		}
		f, err := os.Create(wanted[at])
		if err != nil {
			return err
		}
		_, err = io.Copy(f, content)
		if err, left = errors.Join(err, f.Close()), left-1; err == nil && left == 0 {
			return fs.SkipAll
		}
		return err
	})
}
