package bundle

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/meta"
)

// madeName is the file in which an unfinished bundle keeps the content that no registry has.
const madeName = "unfinished-content.json"

// Made is an image or an artifact that the caller has made, and that no registry has.
type Made struct {
	// Image is the name, as HOST/PATH:TAG. The blobs that are not in Blobs are fetched from this repository. An artifact
	// with a subject needs no name: it comes along if its subject does.
	Image string
	// Base, if not empty, is the image from whose repository these blobs are fetched instead, as REPOSITORY@DIGEST.
	// Without Manifests, Image is only another name for Base.
	Base      string
	Manifests [][]byte // the last one is the image; an index comes after its children
	Blobs     [][]byte
	Remark    string // for the list of images that the command prints; may be empty
}

// madeImages holds all [Made] images of a bundle. The zero value has none.
type madeImages struct {
	content  map[digest.Digest][]byte
	attached map[digest.Digest][]digest.Digest // the artifacts of each subject
}

// overlaySource is the [graph.Source] for a repository together with the made content, which no registry knows.
type overlaySource struct {
	*source.Registry
	madeImages
}

func (s overlaySource) Manifest(ctx context.Context, d digest.Digest) (string, []byte, error) {
	if payload := s.content[d]; payload != nil {
		return "", payload, nil
	}
	return s.Registry.Manifest(ctx, d)
}

func (s overlaySource) Resolve(ctx context.Context, tag string) (digest.Digest, error) {
	if s.content[meta.Tag(tag).AttachedTo()] != nil {
		return "", graph.ErrAbsent
	}
	return s.Registry.Resolve(ctx, tag)
}

func (s overlaySource) Referrers(ctx context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	if s.content[d] != nil {
		return nil, nil
	}
	all, err := s.Registry.Referrers(ctx, d)
	for _, artifact := range s.attached[d] {
		all = append(all, ocispec.Descriptor{Digest: artifact})
	}
	return all, err
}

// references returns the references to all images of the list.
func (w ImageList) references() (all []reference, m madeImages, err error) {
	m = madeImages{map[digest.Digest][]byte{}, map[digest.Digest][]digest.Digest{}}
	for _, image := range w.Images {
		r, err := w.reference(image)
		if err != nil {
			return nil, m, err
		}
		r.made, r.listed = m, true
		all = append(all, r)
	}
	for _, one := range w.Made {
		top, subject, err := m.add(one)
		if err != nil {
			return nil, m, fmt.Errorf("make %s: %w", one.Image, err)
		}
		if subject != "" {
			m.attached[subject] = append(m.attached[subject], top)
			continue
		}
		r, err := w.reference(one.Image)
		if err != nil {
			return nil, m, err
		}
		r.made = m
		r.listed = true
		r.digest = top
		r.remark = one.Remark
		r.or = nil
		if one.Base != "" {
			base, err := parseReference(one.Base)
			if err != nil {
				return nil, m, err
			}
			r.base, r.from = &base, base.from
			r.digest = cmp.Or(top, base.digest)
		}
		all = append(all, r)
	}
	return all, m, nil
}

// add stores the content of an image. It returns the digest of the image, and that of its subject or "".
func (m madeImages) add(one Made) (top, subject digest.Digest, err error) {
	if len(one.Manifests) == 0 && one.Base != "" {
		return "", "", nil
	}
	for _, b := range one.Blobs {
		m.content[digest.FromBytes(b)] = b
	}
	var last []byte
	for _, last = range one.Manifests {
		top = digest.FromBytes(last)
		m.content[top] = last
	}
	refs, err := parseManifest(last)
	return top, refs.subject, err
}

// saveMade writes the made content into dir. It must be there before the state is, because the archive is synced only
// at the end of a part.
func (s *state) saveMade(dir string) error {
	if len(s.made) == 0 {
		return removeMade(dir)
	}
	f, err := os.OpenFile(filepath.Join(dir, madeName+".tmp"), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	if err := encodeMade(bufio.NewWriter(f), s.made); err != nil {
		return durable.Discard(f, err)
	}
	return durable.Commit(f, filepath.Join(dir, madeName))
}

// encodeMade writes a map that is not empty as JSON. Package json would hold several copies of a large catalog.
func encodeMade(w *bufio.Writer, all map[digest.Digest][]byte) error {
	separator := "{"
	for d, content := range all { // Flush returns the errors of all writes
		_, _ = fmt.Fprintf(w, `%s%q:"`, separator, d)
		encoded := base64.NewEncoder(base64.StdEncoding, w)
		_, _ = encoded.Write(content)
		_ = encoded.Close()
		separator = `",`
	}
	_, _ = w.WriteString(`"}`)
	return w.Flush()
}

func (s *state) loadMade(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, madeName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s.made)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", filepath.Join(dir, madeName), err)
	}
	return nil
}

func removeMade(dir string) error {
	if err := os.Remove(filepath.Join(dir, madeName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Manifest returns the manifest of an image, which may be an index.
func (r Registries) Manifest(ctx context.Context, image string) (ocispec.Descriptor, []byte, error) {
	ref, err := parseReference(image)
	if err != nil {
		return ocispec.Descriptor{}, nil, err
	}
	at, err := r.locate(ctx, ref)
	if err != nil {
		return ocispec.Descriptor{}, nil, err
	}
	d := ref.digest
	if d == "" {
		d, err = withRetries(ctx, r, func() (digest.Digest, error) { return r.Client.Resolve(ctx, at, ref.tag) })
		if err != nil {
			return ocispec.Descriptor{}, nil, err
		}
	}
	mediaType, payload, err := r.source(at).Manifest(ctx, d)
	if err != nil {
		return ocispec.Descriptor{}, nil, err
	}
	refs, err := parseManifest(payload)
	if err != nil {
		return ocispec.Descriptor{}, nil, fmt.Errorf("manifest %s: %w", d, err)
	}
	return ocispec.Descriptor{MediaType: refs.typeOf(mediaType), Digest: d, Size: int64(len(payload))}, payload, nil
}

// blobBytesMax limits the blobs that are read into memory.
const blobBytesMax = 64 << 20

// Blob returns a small blob from the repository of an image, and verifies its digest.
func (r Registries) Blob(ctx context.Context, image string, blob ocispec.Descriptor) (content []byte, err error) {
	if blob.Size > blobBytesMax {
		return nil, plain.Limitf("blob %s is over the limit of %s", blob.Digest, plain.Bytes(blobBytesMax))
	}
	err = r.Stream(ctx, image, blob, 0, func(p []byte) error {
		content = append(content, p...)
		return nil
	})
	if err == nil && blob.Digest.Algorithm().FromBytes(content) != blob.Digest {
		return nil, fmt.Errorf("blob %s: the registry sends other bytes", blob.Digest)
	}
	return content, err
}
