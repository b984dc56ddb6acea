package resource

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/opencontainers/go-digest"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/api/problem"
)

// BlockKind is the name of the kind Block.
const BlockKind = "Block"

// blockReasonMax is in bytes. The reason must fit into the event of a pod.
const blockReasonMax = 300

func blockKind() Kind {
	return Kind{
		Name: BlockKind, Group: "skerry.dev", Version: "v1", Plural: "blocks", Short: "block", Many: true,
		Topic: problem.Scans,
		funcs: kindFuncsOf(kindFuncs[*BlockObject]{fields: blockFields, validate: validateBlock}),
	}
}

// A BlockObject bans an image from all repositories.
type BlockObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec BlockSpec `json:"spec,omitempty"`
}

// BlockSpec names a blocked image.
type BlockSpec struct {
	Digest    digest.Digest   `json:"digest,omitempty"`
	Platforms []digest.Digest `json:"platforms,omitzero"` // an apply completes nil, but no empty list
	Image     string          `json:"image,omitempty"`
	Reason    string          `json:"reason,omitempty"`
	BlockedBy string          `json:"blockedBy,omitempty"`
	// ImageIDs is by the digests of [BlockSpec.Denied]. Other entries have no effect.
	ImageIDs map[digest.Digest]digest.Digest `json:"imageIDs,omitzero"`
}

// SwaggerDoc explains the object.
func (BlockObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "Block bans an image from all repositories. Only administrators can pull it, and nobody can push it. " +
			"skerry block creates the object. Its name is the digest, with - instead of the colon.",
		"spec": "the image, and why it is blocked",
	}
}

// SwaggerDoc explains the fields.
func (BlockSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"digest":    "the digest of the image",
		"platforms": "the digests of its platforms, which are also denied. If omitted, the registry adds them.",
		"image":     "the name by which the image was blocked. The block applies to all names.",
		"reason":    "why the image is blocked. Clients get this text with the denial.",
		"blockedBy": "who has blocked the image",
		"imageIDs": "the image ID of the digest, or of each platform. All images with these IDs are denied. " +
			"If omitted, the registry adds them to a new block.",
	}
}

// BlockName returns the name of the Block for a digest.
func BlockName(d digest.Digest) string { return strings.Replace(string(d), ":", "-", 1) }

// NewBlock returns the object for spec.
func NewBlock(spec BlockSpec) BlockObject {
	return BlockObject{
		APIVersion: "skerry.dev/v1", Kind: BlockKind,
		Name: BlockName(spec.Digest),
		Spec: spec,
	}
}

// Denied returns the digests of the image and of its platforms.
func (s BlockSpec) Denied() []digest.Digest { return append([]digest.Digest{s.Digest}, s.Platforms...) }

// DeniedIDs returns the image IDs of the image and of its platforms.
func (s BlockSpec) DeniedIDs() (all []digest.Digest) {
	for _, d := range s.Denied() {
		if id := s.ImageIDs[d]; id != "" && !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all
}

// ReadBlock decodes a stored Block.
func ReadBlock(doc []byte) (o BlockObject, err error) {
	if err := Unmarshal(doc, &o); err != nil {
		return o, fmt.Errorf("read stored %s: %w", BlockKind, err)
	}
	return o, nil
}

// Block returns the spec of the object, which must be a Block. The caller may complete it before [Document.Revise].
func (d Document) Block() *BlockSpec { return &d.object.(*BlockObject).Spec }

func blockFields() []Field {
	return fields(Honoured, "", "spec.", "digest platforms image reason blockedBy imageIDs")
}

func validateBlock(o *BlockObject, p *problems) {
	const invalid = "%.200q: expected a whole digest, such as sha256: and 64 hexadecimal digits"
	spec := o.Spec
	if spec.Digest.Validate() != nil {
		p.add("spec.digest", invalid, spec.Digest)
	} else if want := BlockName(spec.Digest); o.Name != want {
		p.add("metadata.name", "%q: expected %s, because a block is named after its digest", o.Name, want)
	}
	for i, d := range spec.Platforms {
		if d.Validate() != nil {
			p.add("spec.platforms["+itoa(i)+"]", invalid, d)
		}
	}
	for _, d := range slices.Sorted(maps.Keys(spec.ImageIDs)) {
		for _, either := range []digest.Digest{d, spec.ImageIDs[d]} {
			if either.Validate() != nil {
				p.add("spec.imageIDs", invalid, either)
			}
		}
	}
	switch {
	case strings.TrimSpace(spec.Reason) == "":
		p.add("spec.reason", "say why the image is blocked")
	case len(spec.Reason) > blockReasonMax || strings.ContainsFunc(spec.Reason, unicode.IsControl):
		p.add("spec.reason", "expected one line of at most %d bytes, because clients print it", blockReasonMax)
	}
}
