package graph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
)

// A Graph is an image with everything that belongs to it.
type Graph struct {
	// Nodes has each manifest once. Entries come before their index, and attachments after the image.
	Nodes []Node
	Gaps  []Gap
	// Fallbacks are the indexes under a [FallbackTag]. Their entries are in Nodes, but they are not.
	Fallbacks []Node
	// Foreign has the foreign layers that were passed to [Graph.MarkAbsent].
	Foreign []digest.Digest
}

// A Node is a manifest of a graph. Its Platform is that of its entry in an index. Attachments and attestations inherit
// it. It is nil if the manifest belongs to the whole image, or to several platforms.
type Node struct {
	ocispec.Descriptor
	Payload  []byte
	Parent   digest.Digest // the first manifest that led here; empty for the root
	Entry    bool          // Parent lists it
	Attached bool          // a pull does not need it: it is an attachment or an attestation, or part of one
	Tags     []string      // its attachment tags
	Blobs    []ocispec.Descriptor
	// Optional has the blobs without which a registry accepts the manifest, mostly foreign layers. Copy those that the
	// source has, and pass the others to [Graph.MarkAbsent]. Their URLs are never followed.
	Optional []ocispec.Descriptor
}

// Gap returns the gap that n leaves if it cannot be had.
func (n Node) Gap(why error) Gap {
	g := Gap{Digest: n.Digest, Parent: n.Parent, Platform: n.Platform, Entry: n.Entry, Attached: n.Attached, Err: why}
	if len(n.Tags) > 0 {
		g.Tag = n.Tags[0]
	}
	return g
}

// A Gap is a part of an image that cannot be had. Its fields are those of a [Node].
type Gap struct {
	Digest   digest.Digest // empty if the attachments of Parent are not all known
	Parent   digest.Digest
	Platform *ocispec.Platform
	Entry    bool
	Attached bool
	Tag      string
	Err      error
}

// Name returns the platform, the tag or the digest of the missing part.
func (g Gap) Name() string {
	if g.Digest == "" {
		return "attachments of " + g.Parent.String()
	}
	if !g.Attached && g.Platform != nil && g.Platform.OS != "" {
		return plain.Line(platformName(g.Platform))
	}
	return cmp.Or(g.Tag, g.Digest.String())
}

// Describe returns a message about the gap in the image with the given name.
func (g Gap) Describe(image string) string {
	return fmt.Sprintf("%s of %s: %v", g.Name(), image, g.Err)
}

// MarkAbsent records that the source lacks an optional blob of n. That is a gap, unless the blob is a foreign layer or
// travels as a manifest.
func (g *Graph) MarkAbsent(n Node, blob ocispec.Descriptor, why error) {
	switch {
	case slices.Contains(g.Foreign, blob.Digest):
	case slices.ContainsFunc(g.Gaps, func(known Gap) bool { return known.Digest == blob.Digest }):
	case manifest.IsForeign(blob.MediaType):
		g.Foreign = append(g.Foreign, blob.Digest)
	case !manifest.IsManifest(blob.MediaType):
		g.Gaps = append(g.Gaps, Gap{Digest: blob.Digest, Parent: n.Digest, Entry: true, Attached: n.Attached, Err: why})
	}
}

// Remove turns a node into a gap.
func (g *Graph) Remove(n Node, why error) {
	g.Nodes = slices.DeleteFunc(g.Nodes, func(other Node) bool { return other.Digest == n.Digest })
	g.Gaps = append(g.Gaps, n.Gap(why))
}

// Hollow returns the error of a gap if the root is an index of which no image is left. Otherwise it returns nil.
func (g *Graph) Hollow() error {
	if slices.ContainsFunc(g.Nodes, func(n Node) bool { return !n.Attached && len(n.Blobs) > 0 }) {
		return nil
	}
	for _, gap := range g.Gaps {
		if !gap.Attached {
			return gap.Err
		}
	}
	return nil
}

// Lacking returns a message for each gap in the image with the given name.
func (g *Graph) Lacking(image string) (messages []string) {
	for _, gap := range g.Gaps {
		messages = append(messages, gap.Describe(image))
	}
	return messages
}

// Notes returns a message for each foreign layer that the source lacks. These are no failures.
func (g *Graph) Notes(image string) (messages []string) {
	for _, d := range g.Foreign {
		messages = append(messages,
			fmt.Sprintf("foreign layer %s of %s is not in the source; clients download it from its URL", d, image))
	}
	return messages
}

func platformName(p *ocispec.Platform) string {
	if p == nil {
		return ""
	}
	return strings.TrimSuffix(p.OS+"/"+p.Architecture+"/"+p.Variant, "/")
}
