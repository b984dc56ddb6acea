package manifest

import (
	"cmp"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// These are media types for which the Go package of image-spec has no names.
const (
	typeDockerManifest = "application/vnd.docker.distribution.manifest.v2+json"
	typeDockerList     = "application/vnd.docker.distribution.manifest.list.v2+json"
	typeDockerSchema1  = "application/vnd.docker.distribution.manifest.v1+json"
	typeDockerSigned1  = "application/vnd.docker.distribution.manifest.v1+prettyjws"
	typeDockerConfig   = "application/vnd.docker.container.image.v1+json"
	typeDockerForeign  = "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip"
	typeArtifact       = "application/vnd.oci.artifact.manifest.v1+json"

	typeNondistributable = "application/vnd.oci.image.layer.nondistributable.v1.tar" // may be followed by +gzip or +zstd
)

var errSchema1 = invalid("Docker schema 1 was retired and is not accepted; convert the image, " +
	"for example with \"skopeo copy --format oci\", or push it with a current client")

// Parse parses a manifest that is to be stored. In known types every reference must be valid. In other types it returns
// the valid references and ignores everything else. mediaType is the Content-Type that was sent; if it is empty, the
// payload decides. Errors match [ErrInvalid]. Parse returns [ErrUnclear] only if the manifest has no other flaw.
func Parse(mediaType string, data []byte) (Manifest, error) {
	p, err := read(data)
	if err != nil {
		return Manifest{}, err
	}
	if p.MediaType, err = p.mediaType(mediaType); err != nil {
		return Manifest{}, err
	}
	if IsManifest(p.MediaType) {
		err = cmp.Or(p.wrong, p.checkShape())
	}
	return p.Manifest, cmp.Or(err, p.unclear)
}

// mediaType returns the media type of the manifest. It must not contradict the Content-Type that was sent.
func (p *parsedManifest) mediaType(sent string) (string, error) {
	sent, _, _ = strings.Cut(sent, ";") // ignore parameters
	switch sent = strings.TrimSpace(sent); sent {
	case "application/x-www-form-urlencoded", "application/json", "application/octet-stream":
		sent = "" // what curl and other programs send if they are not told the type
	}
	if p.version == 1 || sent == typeDockerSchema1 || sent == typeDockerSigned1 {
		return "", errSchema1
	}
	switch {
	case sent == "" && p.MediaType != "":
		sent = p.MediaType
	case sent == "" && p.fields.manifests != nil:
		sent = ocispec.MediaTypeImageIndex
	case sent == "":
		sent = ocispec.MediaTypeImageManifest
	case p.MediaType != "" && p.MediaType != sent:
		return "", invalid("Content-Type is %.300q, but mediaType says %.300q", sent, p.MediaType)
	}
	// The type becomes the Content-Type of answers. Browsers do not run types that begin with application/, and manifests
	// have no others.
	if !strings.HasPrefix(sent, "application/") || strings.ContainsFunc(sent, notInType) || len(sent) > 255 {
		return "", invalid("%.300q is not a media type of a manifest", sent)
	}
	return sent, nil
}

// notInType reports whether RFC 6838 §4.2 forbids a character in a media type.
func notInType(c rune) bool {
	return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("/!#$&-^_.+", c)
}

// checkShape returns an error if another client could take the manifest for one of another type (CVE-2021-41190). All
// clients must see the same references.
func (p *parsedManifest) checkShape() error {
	f, index := p.fields, isIndex(p.MediaType)
	var foreign string
	switch {
	case p.MediaType == typeArtifact:
		return nil
	case f.version != nil && p.version != 2:
		return invalid("schemaVersion is %d, must be 2", p.version)
	case index && f.config != nil:
		foreign = "config"
	case index && f.layers != nil:
		foreign = "layers"
	case !index && f.manifests != nil:
		foreign = "manifests"
	case f.fsLayers != nil:
		foreign = "fsLayers"
	case !index && p.Config == nil:
		return invalid("%s must have a config", p.MediaType)
	default:
		return nil
	}
	return invalid("%s must not have the field %s", p.MediaType, foreign)
}

// isIndex reports whether a media type is that of an index.
func isIndex(mediaType string) bool {
	return mediaType == ocispec.MediaTypeImageIndex || mediaType == typeDockerList
}

// IsManifest reports whether a media type is that of a known manifest.
func IsManifest(mediaType string) bool {
	return mediaType == ocispec.MediaTypeImageManifest || mediaType == typeDockerManifest ||
		mediaType == typeArtifact || isIndex(mediaType)
}

// IsImageConfig reports whether a media type is that of the configuration of an image that can run.
func IsImageConfig(mediaType string) bool {
	return mediaType == ocispec.MediaTypeImageConfig || mediaType == typeDockerConfig
}

// IsForeign reports whether a media type is that of a non-distributable layer.
func IsForeign(mediaType string) bool {
	return mediaType == typeDockerForeign || strings.HasPrefix(mediaType, typeNondistributable)
}
