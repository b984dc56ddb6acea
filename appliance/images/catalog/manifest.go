package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unique"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// nestedMax is how deep an index within an index is read.
	nestedMax = 4
	// partsMax and partsBytesMax limit the manifests that are read for one image. A few small indexes that list each
	// other many times have billions of parts.
	partsMax      = 10_000
	partsBytesMax = 16 << 20
	// briefMax is how many platforms of an image a list shows.
	briefMax = 100
	// nameMax is the length at which the name of a platform or of a type is cut, in bytes.
	nameMax = 255
	// cachedNameMax is the length of the longest cached platform. Real names are shorter, and images share them.
	cachedNameMax = 32
	// featuresMax is how many features of the operating system are shown for a platform.
	featuresMax = 8
	// osUnknown is the operating system of attestations in an index, which are no images.
	osUnknown = "unknown"
)

// A manifestTree is a manifest with everything below it.
type manifestTree struct {
	kind      string // of an artifact that is no image, else ""
	label     string // its [api.ArtifactKind], without regard to tags
	platforms []api.Platform
	configs   []digest.Digest // of the platforms; "" if there is no configuration of an image
	blobs     map[digest.Digest]int64
	manifests []digest.Digest // of the platforms, and of indexes between

	parts, partsBytes int // that were read so far
}

// A platform is known by its name, or else by the configuration of its image.
type platform struct {
	name   string
	config digest.Digest
}

// storedPlatforms returns the platforms of an image that the registry holds. A page keeps only these for each of its
// images.
func (t *manifestTree) storedPlatforms() (all []platform) {
	for i, p := range t.platforms {
		one := platform{name: p.Platform}
		if one.name == "" {
			one.config = t.configs[i]
		}
		if !p.Missing && len(all) < briefMax && !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return all
}

func (t *manifestTree) bytes() (sum int64) {
	for _, n := range t.blobs {
		sum += n
	}
	return sum
}

// outline reads a manifest, and the manifests of an index that the repository holds.
func (c *Catalog) outline(ctx context.Context, repo meta.RepoName, m meta.Manifest) (*manifestTree, error) {
	o := &manifestTree{blobs: map[digest.Digest]int64{}}
	return o, c.add(ctx, o, repo, m, nil, nestedMax)
}

// add adds manifest m to o. listed is what the index says about m, or nil.
func (c *Catalog) add(
	ctx context.Context, o *manifestTree, repo meta.RepoName, m meta.Manifest, listed *ocispec.Platform, depth int,
) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	in := cacheAsArtifact(manifest.Stored(m.Payload))
	o.partsBytes += len(m.Payload)
	o.manifests = append(o.manifests, m.Digest)
	if parts := fileset.PartsOf(in); parts != nil && in.ArtifactType != "" && depth == nestedMax {
		o.kind = cut(in.ArtifactType)
		return c.addDirectory(o, repo, m.Digest, parts)
	}
	if in.Manifests != nil {
		return c.addIndex(ctx, o, repo, in.Manifests, depth)
	}
	p := api.Platform{Digest: m.Digest, Layers: make([]api.Layer, 0, len(in.Layers)+len(in.Blobs))}
	describe(&p, listed)
	count := func(d ocispec.Descriptor) {
		if _, known := o.blobs[d.Digest]; !known {
			o.blobs[d.Digest] = d.Size
		}
		p.Bytes += d.Size
	}
	var config ocispec.Descriptor
	if in.Config != nil {
		config = *in.Config
		count(config)
	}
	for _, l := range slices.Concat(in.Layers, in.Blobs) {
		count(l)
		p.Layers = append(p.Layers, api.Layer{Digest: l.Digest, MediaType: l.MediaType, Bytes: l.Size, File: fileset.Name(l)})
	}
	if listed != nil && listed.OS == osUnknown {
		return nil // an attestation takes space, but is no platform
	}
	if !manifest.IsImageConfig(config.MediaType) {
		o.kind = cmp.Or(o.kind, cut(cmp.Or(m.ArtifactType, in.ArtifactType, config.MediaType)))
		config.Digest = ""
		if depth == nestedMax && in.Annotations[fileset.PartMark] == "true" {
			o.label = "Part of a directory"
		}
		if o.label == "" {
			o.label = c.kindOf(ctx, repo, ocispec.Descriptor{
				Digest: m.Digest, ArtifactType: o.kind, Annotations: in.Annotations,
			})
		}
	}
	o.platforms = append(o.platforms, p)
	o.configs = append(o.configs, config.Digest)
	return nil
}

// cacheAsArtifact converts an index of blobs to the manifest that BuildKit writes with image-manifest=true. It returns
// other manifests unchanged.
func cacheAsArtifact(m manifest.Manifest) manifest.Manifest {
	artifact := m
	for _, d := range m.Manifests {
		switch {
		case graph.IsCacheConfig(d):
			artifact.Config = &d
		case graph.IsCacheBlob(d):
			artifact.Layers = append(artifact.Layers, d)
		default:
			return m
		}
		artifact.Manifests = nil
	}
	return artifact
}

// IsBuildCache reports whether a listed image is a build cache. Both forms have the type of their configuration.
func IsBuildCache(i api.TaggedImage) bool {
	return graph.IsCacheConfig(ocispec.Descriptor{MediaType: i.Type})
}

func (c *Catalog) addIndex(
	ctx context.Context, o *manifestTree, repo meta.RepoName, children []ocispec.Descriptor, depth int,
) error {
	for _, d := range children {
		if o.parts++; o.parts > partsMax || o.partsBytes > partsBytesMax {
			return nil
		}
		child, err := c.Meta.Manifest(repo, d.Digest)
		switch {
		case meta.Absent(err):
			if d.Platform == nil || d.Platform.OS != osUnknown {
				missing := api.Platform{Digest: d.Digest, Missing: true}
				describe(&missing, d.Platform)
				o.platforms = append(o.platforms, missing)
				o.configs = append(o.configs, "")
			}
		case err != nil:
			return err
		case depth > 0:
			if err := c.add(ctx, o, repo, child, d.Platform, depth-1); err != nil {
				return err
			}
		}
	}
	return nil
}

// cut returns the beginning of a name. The result does not keep a longer name in memory.
func cut(name string) string {
	if len(name) <= nameMax {
		return name
	}
	return strings.ToValidUTF8(name[:nameMax], "") + "…"
}

// describe fills the empty fields of p with what an index or a configuration says about the platform. said may be nil.
func describe(p *api.Platform, said *ocispec.Platform) {
	if said == nil {
		return
	}
	p.Platform = cmp.Or(p.Platform, platformText(said))
	p.OSVersion = cmp.Or(p.OSVersion, cut(said.OSVersion))
	if p.OSFeatures == nil {
		for _, feature := range said.OSFeatures[:min(len(said.OSFeatures), featuresMax)] {
			p.OSFeatures = append(p.OSFeatures, cut(feature))
		}
	}
}

// platformText writes a platform as in linux/arm64/v8.
func platformText(p *ocispec.Platform) string {
	if p == nil || p.OS == "" && p.Architecture == "" {
		return ""
	}
	return cut(strings.TrimSuffix(p.OS+"/"+p.Architecture+"/"+p.Variant, "/"))
}

// names returns the names of platforms. It opens the configuration of an image only if no index names the platform. If
// the configuration cannot be read, its platform is left out.
func (c *Catalog) names(ctx context.Context, repo meta.RepoName, platforms []platform) []string {
	names := []string{}
	for _, p := range platforms {
		if p.config != "" {
			p.name = c.platformOf(ctx, repo, p.config)
		}
		if p.name != "" && !slices.Contains(names, p.name) {
			names = append(names, p.name)
		}
	}
	return names
}

// platformOf returns the platform of an image, or "" if it is unknown. It asks no other registry, because lists of a
// cache would then do so for each image that lost its blobs.
func (c *Catalog) platformOf(ctx context.Context, repo meta.RepoName, config digest.Digest) string {
	if b, err := c.Meta.Blob(repo, config); err != nil || b.Remote { // first, because all repositories share the cache
		return ""
	}
	if known, ok := c.platforms.get(config); ok {
		return known.Value()
	}
	if ctx.Err() != nil {
		return ""
	}
	image, _, err := c.readConfig(ctx, repo, config)
	if err != nil {
		c.Log.DebugContext(ctx, "platform of an image is unknown", "digest", config, "err", err)
		return ""
	}
	name := platformText(&image.Platform)
	if len(name) <= cachedNameMax {
		c.platforms.add(config, unique.Make(name))
	}
	return name
}

// readConfig reads an image configuration. It also returns the text if that cannot be decoded.
func (c *Catalog) readConfig(
	ctx context.Context, repo meta.RepoName, d digest.Digest,
) (image ocispec.Image, text []byte, err error) {
	if text, err = c.Blob(ctx, repo, d, manifest.ConfigBytesMax); err != nil {
		return image, nil, err
	}
	if err := manifest.Decode(text, &image); err != nil {
		return image, text, fmt.Errorf("read image configuration %s: %w", d, err)
	}
	return image, text, nil
}
