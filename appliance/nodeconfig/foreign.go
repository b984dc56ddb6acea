package nodeconfig

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// A Foreign describes what one load has brought into a registry of another vendor.
type Foreign struct {
	Host     string
	Copies   []Copy
	Catalogs []string  // as in [Site]
	Releases []Release // only the digests and the signatures are used
	// NoSources leaves out the CatalogSources, for example because images of their operators may be missing.
	NoSources   bool
	ExtractDirs map[string]string // as in [Site]
}

// A Copy is a repository that has images of another registry.
type Copy struct {
	Source     string // HOST/PATH
	Repository string
	ByTag      bool // clusters also pull its images by their tags
}

// ReleaseSources returns the vendor's repositories for one in which oc-mirror stores releases, and nil for all others.
func ReleaseSources(repository string) []string {
	sources := map[string][]string{"openshift/release-images": {vendorReleases}, "openshift/release": vendorComponents()}
	return sources[repository]
}

// Objects returns the YAML that makes an OpenShift cluster use the images, and notes about it. The names of mirror sets
// and ConfigMaps end with a hash, so that they do not replace those of another load.
func (f Foreign) Objects() (text []byte, notes []string) {
	s := Site{Endpoints: []Endpoint{{Host: f.Host}}, Catalogs: f.Catalogs, Releases: f.Releases}
	s.ExtractDirs = f.ExtractDirs
	var digests, tags []mirrorRule
	bySource := func(a, b Copy) int { return cmp.Compare(a.Source, b.Source) }
	for _, c := range slices.SortedStableFunc(slices.Values(f.Copies), bySource) {
		digests = append(digests, s.rule(c.Source, c.Repository))
		// A tag mirror would send the default sources to a filtered catalog.
		isCatalog := func(image string) bool { return strings.HasPrefix(image, c.Repository+":") }
		if c.ByTag && !slices.ContainsFunc(f.Catalogs, isCatalog) {
			tags = append(tags, s.rule(c.Source, c.Repository))
		}
	}
	var docs [][]byte
	for _, o := range append(s.signatureMaps(), mirrorSets(digests, tags)...) {
		sum := sha256.Sum256(encode(o))
		o.Metadata.Name += fmt.Sprintf("-%x", sum[:4])
		docs = append(docs, encode(o))
	}
	if f.NoSources {
		s.Catalogs = nil
	}
	catalogs, notes := s.catalogObjects()
	for _, o := range catalogs {
		docs = append(docs, encode(o))
	}
	return bytes.Join(docs, []byte("---\n")), notes
}

// mirrorSets returns the ImageDigestMirrorSet and the ImageTagMirrorSet, each only if it has rules.
func mirrorSets(digests, tags []mirrorRule) (sets []object) {
	if len(digests) > 0 {
		o := newObject("config.openshift.io/v1", "ImageDigestMirrorSet", "", "skerry")
		o.Spec = map[string][]mirrorRule{"imageDigestMirrors": digests}
		sets = append(sets, o)
	}
	if len(tags) > 0 {
		o := newObject("config.openshift.io/v1", "ImageTagMirrorSet", "", "skerry")
		o.Spec = map[string][]mirrorRule{"imageTagMirrors": tags}
		sets = append(sets, o)
	}
	return sets
}
