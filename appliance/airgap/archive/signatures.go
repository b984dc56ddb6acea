package archive

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/plain"
)

// mirrorSignatures is the directory in which oc-mirror keeps the GPG signatures of releases, as TAG-sha256-HEX.
const mirrorSignatures = mirrorWork + "signatures/"

// signed returns the digest of the release whose signature is in a file, or "" for another file.
func signed(name string) digest.Digest {
	dir, base := path.Split(name)
	_, encoded, _ := strings.Cut(base, "-sha256-")
	d := digest.NewDigestFromEncoded(digest.SHA256, encoded)
	if !strings.HasSuffix(dir, mirrorSignatures) || d.Validate() != nil {
		return ""
	}
	return d
}

// signedReleases returns the signatures in oc-mirror's working directory, by their releases.
func (t *tree) signedReleases(top string) map[digest.Digest][]*file {
	files := map[digest.Digest][]*file{}
	for name, f := range t.files {
		if d := signed(name); d != "" && strings.HasPrefix(name, top+mirrorSignatures) {
			files[d] = append(files[d], f)
		}
	}
	return files
}

// releaseSignatures adds the signatures of oc-mirror to their releases in c, in the form that a bundle has. It skips
// those of other releases, because the directory also has the signatures of all earlier archives.
func (t *tree) releaseSignatures(c *contents, top string) {
	files := t.signedReleases(top)
	releases := map[string]bundle.Named{}
	for _, n := range c.named {
		if files[n.Digest] != nil && c.files[n.Digest] != nil {
			releases[n.Repository+"@"+n.Digest.String()] = n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(releases)) {
		for _, f := range files[releases[name].Digest] {
			if err := c.addSignature(releases[name], f); err != nil {
				c.recordUnloadable("the GPG signature of "+name, err)
			}
		}
	}
}

func (c *contents) addSignature(release bundle.Named, f *file) error {
	if f.size == 0 || f.size > payload.SignatureBytesMax {
		return plain.Limitf("%s is empty, or over the limit of %s: copy it again", f.name,
			plain.Bytes(payload.SignatureBytesMax))
	}
	signature, err := f.readAll(payload.SignatureBytesMax)
	if err != nil {
		return err
	}
	subject, err := c.subject(release.Digest)
	if err != nil {
		return err
	}
	a := payload.Signature(subject, signature)
	c.attach(release.Repository, a.Manifest, a.Blobs...)
	return nil
}

// subject returns the descriptor of a manifest.
func (c *contents) subject(d digest.Digest) (ocispec.Descriptor, error) {
	if c.files[d] == nil {
		return ocispec.Descriptor{}, missingError(d)
	}
	text, err := c.files[d].readAll(documentBytesMax)
	mediaType := cmp.Or(manifest.Stored(text).MediaType, ocispec.MediaTypeImageManifest)
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(text))}, err
}

// attach adds an artifact that the archive does not have.
func (c *contents) attach(repository string, artifact []byte, blobs ...[]byte) {
	for _, blob := range blobs {
		d := digest.FromBytes(blob)
		c.files[d] = &file{name: d.String(), size: int64(len(blob)), from: memorySource(blob)}
	}
	d := digest.FromBytes(artifact)
	c.made[d] = artifact
	c.named = append(c.named, bundle.Named{Repository: repository, Digest: d})
}

// memorySource is the [fileSource] of one file that is not on a disk.
type memorySource []byte

func (m memorySource) open(*file) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(m)), nil
}

func (memorySource) sections(*file) []bundle.Section { return nil }

func (memorySource) outer() nesting { return nesting{} }
