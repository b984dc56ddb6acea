package olm

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// RecordType is the artifactType of a [Record]. The subject of the artifact is the image that it describes.
const RecordType = "application/vnd.skerry.openshift.record.v1"

const (
	catalogKey    = "dev.skerry.catalog"
	pinnedKey     = "dev.skerry.catalog.pinned"
	filteredKey   = "dev.skerry.catalog.filtered"
	ownNameKey    = "dev.skerry.catalog.own-name"
	renamedKey    = "dev.skerry.catalog.renamed-from"
	omissionsKey  = "dev.skerry.catalog.omissions"
	registriesKey = "dev.skerry.registries"
)

// FilteredTag returns the tag for a filtered catalog whose source was selected by its digest.
func FilteredTag(source digest.Digest) string { return "filtered-" + source.Encoded()[:12] }

// A Record tells the registry behind an air gap what a cluster needs to use an image (ADR 112).
type Record struct {
	Catalog  bool // the image is a file-based catalog
	Pinned   bool // the catalog was selected by its digest, so it needs no tag
	Filtered bool // the catalog no longer matches the vendor's cache in its image
	// OwnName is set if the file has asked for the catalog under the vendor's name. Old records lack it, because each
	// catalog got that name.
	OwnName bool
	// RenamedFrom is the vendor's name, as REPOSITORY:TAG, if the file has asked for another name.
	RenamedFrom string
	// Registries lists the hosts that oc-mirror has removed from the name of the image, or from those of its operators.
	Registries []string
	// Omissions describes what the selection has left out of the vendor's catalog, in one line of JSON for each bundle.
	// Old records, and those for oc-mirror, have none.
	Omissions []string
	// Unrecorded is set by Add if a bundle has brought the catalog without Omissions.
	Unrecorded bool
}

// Manifest returns the artifact for the record. Its only blob is [ocispec.DescriptorEmptyJSON]. Equal records for one
// image give the same manifest.
func (r Record) Manifest(image ocispec.Descriptor) []byte {
	empty := ocispec.DescriptorEmptyJSON
	empty.Data = nil
	text, err := json.Marshal(ocispec.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest, ArtifactType: RecordType,
		Config: empty, Layers: []ocispec.Descriptor{empty},
		Subject:     &ocispec.Descriptor{MediaType: image.MediaType, Digest: image.Digest, Size: image.Size},
		Annotations: r.annotations(),
	})
	if err != nil {
		panic("a manifest can always be encoded: " + err.Error())
	}
	return text
}

func (r Record) annotations() map[string]string {
	all := map[string]string{
		catalogKey:    strconv.FormatBool(r.Catalog),
		pinnedKey:     strconv.FormatBool(r.Pinned),
		filteredKey:   strconv.FormatBool(r.Filtered),
		registriesKey: strings.Join(slices.Compact(slices.Sorted(slices.Values(r.Registries))), " "),
	}
	if r.OwnName {
		all[ownNameKey] = "true"
	}
	if r.RenamedFrom != "" {
		all[renamedKey] = r.RenamedFrom
	}
	if len(r.Omissions) > 0 {
		all[omissionsKey] = strings.Join(r.Omissions, "\n")
	}
	return all
}

// Add merges the annotations of a record's manifest into r. An image can get a record from each bundle that has it.
func (r *Record) Add(annotations map[string]string) {
	r.Catalog = r.Catalog || annotations[catalogKey] == "true"
	r.Pinned = r.Pinned || annotations[pinnedKey] == "true"
	r.Filtered = r.Filtered || annotations[filteredKey] == "true"
	r.OwnName = r.OwnName || annotations[ownNameKey] == "true"
	r.RenamedFrom = cmp.Or(r.RenamedFrom, annotations[renamedKey])
	r.Unrecorded = r.Unrecorded || annotations[omissionsKey] == ""
	r.Omissions = slices.AppendSeq(r.Omissions, strings.Lines(annotations[omissionsKey]))
	r.Registries = append(r.Registries, strings.Fields(annotations[registriesKey])...)
}
