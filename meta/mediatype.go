package meta

import (
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

const dockerIndexType = "application/vnd.docker.distribution.manifest.list.v2+json"

func isIndex(mediaType string) bool {
	return mediaType == ocispec.MediaTypeImageIndex || mediaType == dockerIndexType
}

// mediaTypes returns the media types that are stored as their position in this list, beginning with 1. The order is
// part of the format, so new types must be appended.
func mediaTypes() [4]string {
	return [...]string{
		ocispec.MediaTypeImageManifest,
		ocispec.MediaTypeImageIndex,
		"application/vnd.docker.distribution.manifest.v2+json",
		dockerIndexType,
	}
}

// mediaTypeCode returns the code of a media type, or 0 if it has none.
func mediaTypeCode(mediaType string) uint64 {
	known := mediaTypes()
	return uint64(slices.Index(known[:], mediaType) + 1)
}

// mediaTypeOf returns the media type of a code, or "" for an unknown code.
func mediaTypeOf(code uint64) string {
	known := mediaTypes()
	if code < 1 || code > uint64(len(known)) {
		return ""
	}
	return known[code-1]
}
