package manifest

import (
	"bytes"
	"iter"
	"strconv"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Skimmed is a stored manifest whose layers are located, but not decoded. It refers to the payload.
type Skimmed struct {
	data   []byte
	fields rawFields
}

// Skim finds the fields of a manifest that was accepted before. It is many times faster than [Stored].
func Skim(data []byte) Skimmed { return Skimmed{data, fieldsOf(bytes.TrimSpace(data))} }

// IsIndex reports whether the manifest lists other manifests.
func (s Skimmed) IsIndex() bool { return s.fields.manifests != nil }

// Annotations returns the annotations of the manifest itself.
func (s Skimmed) Annotations() RawAnnotations { return s.fields.annotations }

// Layers yields the layers, and then the blobs of an artifact manifest, with their offsets in the payload.
func (s Skimmed) Layers() iter.Seq2[int, RawLayer] {
	return func(yield func(int, RawLayer) bool) {
		for _, list := range [][]byte{s.fields.layers, s.fields.blobs} {
			if len(list) == 0 || list[0] != '[' {
				continue
			}
			for item := range items(list) {
				if !yield(cap(s.data)-cap(item), item) { // both slices end with the same array
					return
				}
			}
		}
	}
}

// A RawLayer is the JSON of a descriptor.
type RawLayer []byte

// Decode returns the media type, the digest and the size. valid is false if [Stored] leaves the layer out.
func (l RawLayer) Decode() (d ocispec.Descriptor, valid bool) {
	for key, value := range members(l) {
		switch string(key) {
		case "mediaType":
			d.MediaType = string(unquote(value))
		case "digest":
			d.Digest = digest.Digest(unquote(value))
		case "size":
			d.Size, _ = strconv.ParseInt(string(value), 10, 64) // 0 if it is no number
		}
	}
	return d, validDigest(d.Digest) && d.Size >= 0
}

// Annotations returns the annotations of the layer.
func (l RawLayer) Annotations() RawAnnotations { return member(l, "annotations") }

// RawAnnotations are the JSON of annotations.
type RawAnnotations []byte

// Get returns the value of an annotation, or "".
func (a RawAnnotations) Get(key string) string { return string(unquote(member(a, key))) }

// member returns the value of a key, or nil. Of two equal keys, the last one counts.
func member(object []byte, name string) (found []byte) {
	for key, value := range members(object) {
		if string(key) == name {
			found = value
		}
	}
	return found
}
