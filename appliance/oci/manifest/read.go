package manifest

import (
	"bytes"
	"cmp"
	_ "crypto/sha256" // makes the algorithms available to go-digest
	_ "crypto/sha512"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
)

// ConfigBytesMax is the size of the largest configuration of an image that is read.
const ConfigBytesMax = 4 << 20

// A Manifest has the fields of all known types of manifests. Each descriptor in it has a valid digest, and no negative
// size. Other descriptors are left out.
type Manifest struct {
	MediaType    string // only [Parse] fills it in if the manifest has none
	ArtifactType string
	Config       *ocispec.Descriptor
	Layers       []ocispec.Descriptor
	Blobs        []ocispec.Descriptor // of an artifact manifest
	Manifests    []ocispec.Descriptor // not nil for an index, even if it is empty
	Subject      *ocispec.Descriptor
	Annotations  map[string]string
}

// Read parses a manifest of any type. Every known field must be valid. Errors match [ErrInvalid].
func Read(data []byte) (Manifest, error) {
	p, err := read(data)
	if err == nil && p.version == 1 {
		err = errSchema1
	}
	return p.Manifest, cmp.Or(err, p.wrong, p.unclear)
}

// Stored returns the valid parts of a manifest that was accepted before, perhaps by other rules. These are the parts
// that its push has taken for references.
func Stored(data []byte) Manifest {
	p, _ := readParts(data) // then it has no parts
	return p.Manifest
}

// Decode is [json.Unmarshal] for the configuration of an image, or for a list of descriptors. It returns
// [plain.ErrLimit] if the value would take much more memory than the text.
func Decode(text []byte, v any) error {
	if err := plain.CheckJSON(text); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// A parsedManifest is a manifest with its flaws. The caller decides which of them count.
type parsedManifest struct {
	Manifest
	version int
	fields  rawFields
	crowded bool  // past the limits of JSON, so only the references are decoded
	wrong   error // about the first field or descriptor that is invalid
	unclear error
}

// rawFields are the values of the known keys, not yet decoded. A value is nil if its key is absent.
type rawFields struct {
	version, mediaType, artifactType, config, layers, blobs, manifests, subject, annotations, fsLayers []byte
}

// read parses a manifest. It fails only if data is no JSON object.
func read(data []byte) (parsedManifest, error) {
	p, err := readParts(data)
	if err != nil || p.unclear != nil {
		return p, err
	}
	p.unclear = checkKeys(bytes.TrimSpace(data), top)
	if p.unclear == nil && len(p.Manifests) > 0 && (p.Config != nil || len(p.Layers)+len(p.Blobs) > 0) {
		p.unclear = unclear("it is both an index and an image; remove either manifests, or config, layers and blobs")
	}
	return p, nil
}

// readParts is read without the checks for text that other parsers could understand differently.
func readParts(data []byte) (p parsedManifest, err error) {
	if !json.Valid(data) {
		return p, invalid("not a JSON object: %v", json.Unmarshal(data, &struct{}{}))
	}
	if data = bytes.TrimSpace(data); string(data) == "null" {
		return parsedManifest{unclear: unclear("not a JSON object")}, nil
	}
	if data[0] != '{' {
		return p, invalid("not a JSON object")
	}
	if err := plain.CheckJSON(data); err != nil {
		p.crowded, p.unclear = true, unclear("%v", err)
	}
	f := fieldsOf(data)
	p.fields = f
	p.decode("schemaVersion", f.version, &p.version)
	p.decode("mediaType", f.mediaType, &p.MediaType)
	p.decode("artifactType", f.artifactType, &p.ArtifactType)
	p.Config = p.singleDescriptor("config", f.config)
	p.Layers, p.Blobs = p.list("layers", f.layers), p.list("blobs", f.blobs)
	p.Manifests = p.list("manifests", f.manifests)
	p.Subject = p.singleDescriptor("subject", f.subject)
	if !p.crowded {
		p.decode("annotations", f.annotations, &p.Annotations)
	}
	return p, nil
}

// fieldsOf finds the fields by their exact keys. Of two equal keys, the last one counts.
func fieldsOf(object []byte) (f rawFields) {
	for key, value := range members(object) {
		switch string(key) {
		case "schemaVersion":
			f.version = value
		case "mediaType":
			f.mediaType = value
		case "artifactType":
			f.artifactType = value
		case "config":
			f.config = value
		case "layers":
			f.layers = value
		case "blobs":
			f.blobs = value
		case "manifests":
			f.manifests = value
		case "subject":
			f.subject = value
		case "annotations":
			f.annotations = value
		case "fsLayers":
			f.fsLayers = value
		}
	}
	return f
}

// decode decodes the value of a field, if there is one.
func (p *parsedManifest) decode(field string, value []byte, into any) {
	if value == nil {
		return
	}
	if err := json.Unmarshal(value, into); err != nil && p.wrong == nil {
		p.wrong = invalid("field %s: %.200v", field, err)
	}
}

// singleDescriptor returns the descriptor in a field, or nil if there is no valid one.
func (p *parsedManifest) singleDescriptor(field string, value []byte) *ocispec.Descriptor {
	if value == nil || string(value) == "null" {
		return nil
	}
	d := new(ocispec.Descriptor)
	p.descriptor(field, value, d)
	if !p.valid(field, *d) {
		return nil
	}
	return d
}

// list returns the valid descriptors in a field. It returns nil if the field is no list.
func (p *parsedManifest) list(field string, value []byte) []ocispec.Descriptor {
	if value == nil {
		return nil
	}
	all := []ocispec.Descriptor{}
	switch {
	case value[0] != '[':
		p.decode(field, value, &all) // for the error
		return nil
	case p.crowded:
		for item := range items(value) {
			if p.wrong == nil || len(item) > digestLenMin { // a million shorter ones fit into a manifest
				all = append(all, ocispec.Descriptor{})
				p.descriptor(field, item, &all[len(all)-1])
				p.valid(field, all[len(all)-1])
			}
		}
	default:
		all = slices.Grow(all, min(bytes.Count(value, []byte("{")), plain.EntriesMax))
		for item := range items(value) {
			all = append(all, ocispec.Descriptor{})
			p.descriptor(field, item, &all[len(all)-1])
		}
	}
	return slices.DeleteFunc(all, func(d ocispec.Descriptor) bool { return !p.valid(field, d) })
}

// descriptor decodes one descriptor into d.
func (p *parsedManifest) descriptor(field string, value []byte, d *ocispec.Descriptor) {
	if decodeBare(value, d) {
		return
	}
	if !p.crowded {
		p.decode(field, value, d)
		return
	}
	p.decode(field, value, &struct {
		MediaType *string
		Digest    *digest.Digest
		Size      *int64
	}{&d.MediaType, &d.Digest, &d.Size})
}

// decodeBare decodes the usual descriptor, which has only a type, a digest and a size, several times faster than
// encoding/json. For any other value it returns false, and leaves d unchanged.
func decodeBare(object []byte, d *ocispec.Descriptor) bool {
	var mediaType, name, size []byte
	for key, value := range members(object) {
		switch {
		case string(key) == "mediaType" && value[0] == '"':
			mediaType = unquote(value)
		case string(key) == "digest" && value[0] == '"':
			name = unquote(value)
		case string(key) == "size" && size == nil:
			size = value
		default:
			return false
		}
	}
	n, err := strconv.ParseInt(string(size), 10, 64)
	if err != nil {
		return false
	}
	*d = ocispec.Descriptor{MediaType: string(mediaType), Digest: digest.Digest(name), Size: n}
	return true
}

// valid reports whether a descriptor is valid, and records why the first one is not.
func (p *parsedManifest) valid(field string, d ocispec.Descriptor) bool {
	named := validDigest(d.Digest)
	switch {
	case p.wrong != nil:
	case !named:
		p.wrong = invalid("%s: digest %.200q: expected sha256, sha384 or sha512, a colon, and the full hash in lowercase",
			field, d.Digest)
	case d.Size < 0:
		p.wrong = invalid("%s: size %d", field, d.Size)
	}
	return named && d.Size >= 0
}

// digestLenMin is the length of the shortest digest.
const digestLenMin = len("sha256:") + 64

// validDigest is [digest.Digest.Validate] without a regular expression, because every push comes here.
func validDigest(d digest.Digest) bool {
	algorithm, hash, _ := strings.Cut(string(d), ":")
	size := digest.Algorithm(algorithm).Size() // 0 if it is unknown
	return size > 0 && len(hash) == 2*size && strings.TrimLeft(hash, "0123456789abcdef") == ""
}
