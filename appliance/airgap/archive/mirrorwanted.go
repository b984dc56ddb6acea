package archive

import (
	"errors"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// An archive of oc-mirror has all names of its cache, which the configurations of one user share. This file finds the
// names that the archive's own configuration asks for. Only these can be missing (ADR 206).

// The repositories in which oc-mirror stores releases.
const (
	mirrorReleases   = "openshift/release-images"
	mirrorComponents = "openshift/release"
	mirrorGraph      = "openshift/graph-image"
)

// A cacheName is a repository with a tag. A digest is written as the tag sha256-HEX.
type cacheName struct{ repository, tag string }

// newCacheName omits library/, because oc-mirror keeps the names of Docker Hub as they are written.
func newCacheName(repository, reference string) cacheName {
	return cacheName{strings.TrimPrefix(repository, "library/"), strings.Replace(reference, ":", "-", 1)}
}

// wantedNames has the names that a configuration asks for.
type wantedNames struct {
	names   map[cacheName]bool
	unknown bool // the configuration is not understood, so it may ask for any name
	// unknownOperators is set if a catalog is unreadable.
	unknownOperators bool
}

func (w wantedNames) add(repository, reference string) {
	w.names[newCacheName(repository, reference)] = true
}

func (w wantedNames) has(n bundle.Named) bool {
	return n.Tag != "" && w.names[newCacheName(n.Repository, n.Tag)] ||
		w.names[newCacheName(n.Repository, n.Digest.String())]
}

var errNotMirrored = errors.New("the configuration asks for it, but the archive lacks it: see the log of oc-mirror")

// wantConfigured adds the catalogs and the additional images. It reports those for which even the name is missing.
func (p *publisher) wantConfigured(links []manifestLink) {
	cached := wantedNames{names: map[cacheName]bool{}}
	for _, l := range links {
		cached.add(l.Repository, l.Tag)
		cached.add(l.Repository, l.Digest.String())
	}
	for _, image := range p.config.AdditionalImages {
		host, repository, tag := image.cached()
		p.wanted.add(repository, tag)
		if host != "" && len(p.config.BlockedImages) == 0 && !cached.names[newCacheName(repository, tag)] {
			p.recordUnloadable(repository+":"+tag, errNotMirrored)
		}
	}
	for _, o := range p.config.Operators {
		if at := slices.IndexFunc(links, func(l manifestLink) bool { return o.names(l.Named) }); at >= 0 {
			p.wanted.add(links[at].Repository, links[at].Tag)
			continue
		}
		p.wanted.unknown = true
		if host, _, _ := cachedName(o.Catalog); host != "" && !strings.Contains(o.Catalog, "@") { // other names vary
			p.recordUnloadable(o.Catalog, errNotMirrored)
		}
	}
}

// wantOperators adds the images of a catalog. unreadable is the error from reading the catalog.
func (p *publisher) wantOperators(packages olm.Listing, unreadable error) {
	if unreadable != nil {
		p.wanted.unknownOperators = true
	}
	for _, images := range packages {
		for _, image := range images {
			_, repository, tag := cachedName(image)
			p.wanted.add(repository, tag)
		}
	}
}

// wantReleases adds the releases and their components. Only the vendor's graph knows the versions of a channel. So a
// release counts if the archive has its image or its signature. If a first archive has no such release, all count.
func (p *publisher) wantReleases(links []manifestLink, signatures map[digest.Digest][]*file, incremental bool) {
	if !p.config.hasReleases() {
		return
	}
	if p.config.Platform.Graph {
		p.wanted.add(mirrorGraph, "latest")
	}
	var releases []string
	for _, l := range links {
		if l.Repository == mirrorReleases && l.Tag != "" && (p.files[l.Digest] != nil || signatures[l.Digest] != nil) {
			releases = append(releases, l.Tag)
		}
	}
	all := len(releases) == 0 && !incremental
	for _, l := range links {
		belongs := func(release string) bool { return l.Tag == release || strings.HasPrefix(l.Tag, release+"-") }
		isPart := l.Repository == mirrorReleases || l.Repository == mirrorComponents
		if isPart && (all || slices.ContainsFunc(releases, belongs)) {
			p.wanted.add(l.Repository, l.Tag)
		}
	}
}

// wantPlatforms adds the children of the wanted indexes.
func (p *publisher) wantPlatforms(links []manifestLink) {
	for _, l := range links {
		if f := p.files[l.Digest]; f != nil && p.wanted.has(l.Named) {
			text, _ := f.readAll(documentBytesMax) // the load reports an unreadable manifest
			for _, child := range manifest.Stored(text).Manifests {
				p.wanted.add(l.Repository, child.Digest.String())
			}
		}
	}
}

// withoutLeftovers drops the names that have no manifest, and that the configuration does not ask for.
func (p *publisher) withoutLeftovers(links []manifestLink, incremental bool) []manifestLink {
	// The images of charts are unknown. In a later archive, one of them may be a new tag for an earlier image.
	if p.wanted.unknown || p.wanted.unknownOperators || incremental && p.config.hasCharts() {
		return links
	}
	if !p.config.selectsPlatforms() {
		p.wantPlatforms(links)
	}
	count := len(links)
	links = slices.DeleteFunc(links, func(l manifestLink) bool {
		return p.files[l.Digest] == nil && !p.wanted.has(l.Named)
	})
	if len(links) < count && p.config.hasCharts() {
		p.addNote("the archive has names without images, probably from other configurations: check the images of the " +
			"Helm charts with skerry ready --file")
	}
	return links
}
