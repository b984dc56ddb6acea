package fileset

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// FirstName is the annotation with the lowest name of a part, on the entry of the part in its index.
const FirstName = "dev.skerry.files.first"

// PartMark is the annotation with the value "true" in the manifest of a part, and on its entry in the index. Some
// clients copy only one entry of an index, and the copy would otherwise look like a complete directory.
const PartMark = "dev.skerry.files.part"

// ErrOnlyPart is returned if a result needs the complete directory, but the manifest is only one of its parts.
var ErrOnlyPart = errors.New("the manifest is only one part of a large directory, so files are missing; " +
	"copy the original tag with all its manifests, for example with skopeo copy --all or skerry copy")

// IsPart reports whether a manifest says that it is a part. Old parts do not.
func IsPart(m manifest.Skimmed) bool { return !m.IsIndex() && m.Annotations().Get(PartMark) == "true" }

// HasName reports whether one of the tags would let the manifest d pass for a directory. Tags that are made from the
// digest do not, because they only keep a manifest from garbage collection.
func HasName[Tag ~string](d digest.Digest, tags ...Tag) bool {
	return slices.ContainsFunc(tags, func(tag Tag) bool {
		return tag != "" && !strings.Contains(string(tag), d.Encoded()[:12])
	})
}

// CheckTags returns [ErrOnlyPart] if the manifest d is a part, and one of the tags would let it pass for its directory.
func CheckTags[Tag ~string](d digest.Digest, payload []byte, tags ...Tag) error {
	if HasName(d, tags...) && json.Valid(payload) && IsPart(manifest.Skim(payload)) {
		return ErrOnlyPart
	}
	return nil
}

// ManifestBytesMax limits all manifests of a split directory together. Copies and bundles take up to 64 MiB, with the
// signatures.
const ManifestBytesMax = 60 << 20

// ErrTooManyParts is returned if a result would need more than [PartsMax] manifests of an index.
var ErrTooManyParts = fmt.Errorf("only the first %d manifests of an index are searched for files; "+
	"use the digest of one of its manifests", PartsMax)

// MissingPart returns the error for a split directory whose part d is not in the registry.
func MissingPart(d digest.Digest) error {
	return fmt.Errorf("the list of files is incomplete, because the registry lacks its part %s; "+
		"copy the tag again, or upload all files with --replace", d)
}

// A Part is a manifest of a split directory. It has the names from First up to the First of the next part.
type Part struct {
	Digest digest.Digest
	First  string
}

// Parts are the manifests of a split directory, in the order of their names. Unlike the platforms of an image, none of
// them may be missing.
type Parts []Part

// PartsOf returns the parts of m, or nil if m is not the index of a split directory.
func PartsOf(m manifest.Manifest) (all Parts) {
	if len(m.Manifests) > PartsMax {
		return nil
	}
	previous := ""
	for _, entry := range m.Manifests {
		first := entry.Annotations[FirstName]
		if first <= previous || len(first) > nameBytesMax {
			return nil
		}
		all = append(all, Part{entry.Digest, first})
		previous = first
	}
	return all
}

// Holding returns the position of the part to which a name belongs.
func (p Parts) Holding(name string) int {
	return max(0, sort.Search(len(p), func(i int) bool { return p[i].First > name })-1)
}

// Below returns the range of the parts that can have files below a directory. "" is the top directory.
func (p Parts) Below(dir string) (from, to int) {
	if dir == "" {
		return 0, len(p)
	}
	return p.Holding(dir + "/"), p.Holding(after(dir)) + 1
}

// after returns the lowest name that follows all names below dir.
func after(dir string) string { return dir + string('/'+1) }
