package bundle

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

// ErrLastLayer is a result for the function that [Registries.Files] calls. Files then stops at the end of the layer.
var ErrLastLayer = fmt.Errorf("skip the lower layers: %w", fs.SkipAll)

// Files calls each for the regular files below dir, as a container of the image would see them. From an index it takes
// the image of the first platform that matches, otherwise linux/amd64, otherwise the first image. each may return
// [fs.SkipAll] to stop early. A layer is compared with its digest after each has seen its files, so the caller must
// drop them if Files fails.
func (r Registries) Files(
	ctx context.Context, image string, platforms []Platform, dir string, each func(name string, content io.Reader) error,
) error {
	ref, err := parseReference(image)
	if err != nil {
		return err
	}
	from, err := r.locate(ctx, ref)
	if err != nil {
		return err
	}
	d := ref.digest
	if d == "" {
		d, err = withRetries(ctx, r, from, func() (digest.Digest, error) { return r.Client.Resolve(ctx, from, ref.tag) })
		if err != nil {
			return err
		}
	}
	layers, err := r.layers(ctx, from, d, append(slices.Clone(platforms), Platform{OS: "linux", Architecture: "amd64"}))
	if err != nil {
		return fmt.Errorf("image %s: %w", image, err)
	}
	open := func(layer ocispec.Descriptor) (io.ReadCloser, error) { return r.download(ctx, from, layer), nil }
	if err := LayerFiles(layers, open, dir, each); err != nil {
		return fmt.Errorf("image %s: %w", image, err)
	}
	return nil
}

// LayerFiles is like [Registries.Files] for the layers of one image. It opens no layer below one that replaces dir.
func LayerFiles(
	layers []ocispec.Descriptor, open func(ocispec.Descriptor) (io.ReadCloser, error), dir string,
	each func(name string, content io.Reader) error,
) error {
	v := view{prefix: strings.TrimLeft(strings.Trim(dir, "/")+"/", "/"), hidden: map[string]bool{}, each: each}
	for _, layer := range slices.Backward(layers) { // upper layers hide the files of lower layers
		packed, err := open(layer)
		if err == nil {
			err = unpack(packed, layer.Digest, v.layer)
			_ = packed.Close() // it was only read
		}
		if errors.Is(err, fs.SkipAll) || err == nil && v.hides(path.Clean(v.prefix)) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("layer %s: %w", layer.Digest, err)
		}
	}
	return nil
}

func (r Registries) layers(
	ctx context.Context, from remote.Repository, d digest.Digest, platforms []Platform,
) ([]ocispec.Descriptor, error) {
	for range depthMax {
		payload, err := withRetries(ctx, r, from, func() (payload []byte, err error) {
			_, payload, err = r.Client.Manifest(ctx, from, d)
			return payload, err
		})
		if err != nil {
			return nil, err
		}
		refs, err := parseManifest(payload)
		if err != nil {
			return nil, err
		}
		if len(refs.manifests) == 0 {
			return refs.blobs[min(1, len(refs.blobs)):], nil // the first is the configuration
		}
		d = refs.manifests[0].Digest
		for _, p := range slices.Backward(platforms) {
			for _, m := range refs.manifests {
				if m.Platform != nil && p.fits(m.Platform) {
					d = m.Digest
				}
			}
		}
	}
	return nil, errors.New("its indexes are nested too deep")
}

// download returns the bytes of a layer. The caller must close the result.
func (r Registries) download(ctx context.Context, from remote.Repository, layer ocispec.Descriptor) io.ReadCloser {
	if f := r.Spool.open(layer.Digest); f != nil {
		return f
	}
	ctx, cancel := context.WithCancel(ctx)
	in, out := io.Pipe()
	d := download{in, cancel, make(chan struct{})}
	go func() { // ends with Close
		defer close(d.done)
		out.CloseWithError(r.streamAndSpool(ctx, from, layer, func(p []byte) error {
			_, err := out.Write(p)
			return err
		}))
	}()
	return d
}

// A download is a layer that a goroutine fetches.
type download struct {
	*io.PipeReader
	cancel context.CancelFunc
	done   chan struct{}
}

// Close stops the goroutine, and waits for it.
func (d download) Close() error {
	d.cancel()
	err := d.PipeReader.Close()
	<-d.done
	return err
}

// A verified fails at the end of its content if the digest does not match.
type verified struct {
	content io.Reader
	sum     digest.Verifier
}

// Read implements [io.Reader].
func (v verified) Read(p []byte) (int, error) {
	n, err := v.content.Read(p)
	_, _ = v.sum.Write(p[:n]) // never fails
	if errors.Is(err, io.EOF) && !v.sum.Verified() {
		err = errors.New("the bytes from the registry do not match the digest; check the registry and the proxies")
	}
	return n, err
}

// unpack decompresses the layer d, and passes its tar archive to read.
func unpack(packed io.Reader, d digest.Digest, read func(*tar.Reader) error) error {
	in := verified{packed, d.Verifier()}
	content, err := Decompress(in)
	if err != nil {
		return err
	}
	defer content.Close()
	if err = read(tar.NewReader(content)); err != nil && !errors.Is(err, fs.SkipAll) {
		return err
	}
	_, wrong := io.Copy(io.Discard, in) // the digest is known only at the end
	return cmp.Or(wrong, err)
}

// A view merges one directory from several layers. It must get the topmost layer first.
type view struct {
	prefix string          // the directory with a slash behind it, or "" for all files
	hidden map[string]bool // the paths that upper layers have replaced or deleted, with their subtrees
	each   func(string, io.Reader) error
}

// With these file names a layer deletes files of lower layers (OCI image specification, layer.md, Whiteouts).
const whiteout, whiteoutAll = ".wh.", ".wh..wh..opq"

// nameBytesMax is the length of the longest path on Linux. namesBytesMax limits the total size of the names that are
// remembered for one layer.
const nameBytesMax, namesBytesMax = 4 << 10, 16 << 20

func (v view) layer(t *tar.Reader) error {
	var hides []string
	var stop error
	names := 0 // bytes in hides
	for {
		head, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if len(head.Name) > nameBytesMax || names > namesBytesMax {
			return plain.Limitf("the names of files in a layer are over the limit of %s each, or %s together",
				plain.Bytes(nameBytesMax), plain.Bytes(namesBytesMax))
		}
		name := strings.TrimPrefix(path.Clean("/"+head.Name), "/")
		if dir, file := path.Split(name); strings.HasPrefix(file, whiteout) {
			names += len(name)
			if file == whiteoutAll {
				hides = append(hides, strings.TrimSuffix(dir, "/"))
			} else {
				hides = append(hides, dir+strings.TrimPrefix(file, whiteout))
			}
			continue
		}
		if head.Typeflag != tar.TypeReg || !strings.HasPrefix(name, v.prefix) || v.hides(name) {
			continue
		}
		hides = append(hides, name)
		names = names + len(name)
		switch err := v.each(name, t); {
		case errors.Is(err, ErrLastLayer):
			stop = err
		case err != nil:
			return err
		}
	}
	for _, name := range hides { // the names are hidden only in lower layers, not in this layer
		v.hidden[name] = true
	}
	return stop
}

func (v view) hides(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if v.hidden[name] {
			return true
		}
	}
	return v.hidden[""]
}
