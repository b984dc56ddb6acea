package bundle

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// tarBlock is the block size of a tar archive, in bytes. Headers and contents are padded to a multiple of it.
const tarBlock = 512

// An entry is a file in the archive, with its tar header and padding. The entries depend only on the index, so the
// position of each byte is known before the byte is written.
type entry struct {
	name   string
	at     int64 // the offset of the header in the archive
	head   []byte
	size   int64  // of the content
	text   []byte // the content if it is derived from the index; nil for blobs
	digest digest.Digest
}

func (e *entry) content() int64 { return e.at + int64(len(e.head)) }

// padding returns the number of bytes that fill the last block of the entry.
func (e *entry) padding() int64 { return (tarBlock - e.size%tarBlock) % tarBlock }

func (e *entry) end() int64 { return e.content() + e.size + e.padding() }

// archive returns the entries of the whole archive: the files oci-layout and index.json, the blobs in the order of x,
// and two empty blocks. It sets the offsets of the blobs in x.
func archive(x *Index) ([]entry, error) {
	layout, err := json.Marshal(ocispec.ImageLayout{Version: ocispec.ImageLayoutVersion})
	if err != nil {
		return nil, err
	}
	list, err := layoutIndex(x)
	if err != nil {
		return nil, err
	}
	all := []entry{
		{name: ocispec.ImageLayoutFile, text: layout, size: int64(len(layout)), digest: digest.FromBytes(layout)},
		{name: ocispec.ImageIndexFile, text: list, size: int64(len(list)), digest: digest.FromBytes(list)},
	}
	for _, b := range x.Blobs {
		all = append(all, entry{name: layoutPath(b.Digest), size: b.Size, digest: b.Digest})
	}
	var at int64
	for i := range all {
		e := &all[i]
		e.at = at
		if e.head, err = tarHeader(e.name, e.size); err != nil {
			return nil, fmt.Errorf("archive %s: %w", e.name, err)
		}
		at = e.end()
		if i >= 2 {
			x.Blobs[i-2].Offset = e.content()
		}
	}
	return append(all, entry{at: at, head: make([]byte, 2*tarBlock), digest: digest.FromBytes(nil)}), nil
}

func tarHeader(name string, size int64) ([]byte, error) {
	var b bytes.Buffer
	err := tar.NewWriter(&b).WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o644, ModTime: time.Unix(0, 0),
	})
	return b.Bytes(), err
}

// annotationContainerd is the annotation from which containerd takes the name of an imported image.
const annotationContainerd = "io.containerd.image.name"

// layoutIndex returns the index.json of the OCI image layout. It lists each manifest once for each of its names.
func layoutIndex(x *Index) ([]byte, error) {
	sizes := make(map[digest.Digest]int64, len(x.Blobs))
	for _, b := range x.Blobs {
		sizes[b.Digest] = b.Size
	}
	list := ocispec.Index{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageIndex,
		Manifests: []ocispec.Descriptor{},
	}
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			for _, name := range m.names(r.Name) {
				list.Manifests = append(list.Manifests, ocispec.Descriptor{
					MediaType: m.MediaType, Digest: m.Digest, Size: sizes[m.Digest],
					Annotations: map[string]string{ocispec.AnnotationRefName: name, annotationContainerd: name},
				})
			}
		}
	}
	return json.Marshal(list)
}
