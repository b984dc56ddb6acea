package archive

import (
	"cmp"
	"crypto/md5" //nolint:gosec // oc-mirror names filters so
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

const filterNames fips.Feature = "MD5 names of catalogs in archives of oc-mirror"

// filterOf returns the filtered catalog for the tag l, or nil. The archive also has the tags of all earlier filters.
// oc-mirror reuses such a filter without a change of its tag, so the newest tag is only the last resort.
func (p *publisher) filterOf(l *manifestLink, full, filtered []*manifestLink) *manifestLink {
	entry := p.config.operator(l.Named)
	if entry != nil && entry.isWhole() {
		return nil
	}
	files := func(f *manifestLink) filterFiles { return p.filters[filterID{l.Digest, f.Tag}] }
	candidates := those(filtered, func(f *manifestLink) bool { return files(f) != nil })
	if len(candidates) == 0 {
		candidates = those(filtered, func(f *manifestLink) bool { return len(full) == 1 || p.extends(f, l) })
	}
	if len(candidates) == 0 {
		if entry != nil || len(filtered) > 0 && p.files[l.Digest] != nil {
			p.addNote("%s:%s: no filtered catalog found, so it may offer operators without their images: create the "+
				"archive with oc-mirror 4.18 or newer, or use skerry bundle create", l.Repository, l.Tag)
		}
		return nil
	}
	if entry != nil {
		for _, tag := range entry.filterTags(l.Digest) {
			candidates = prefer(candidates, func(f *manifestLink) bool { return f.Tag == tag })
		}
		// Another version of oc-mirror may compute other tags.
		candidates = prefer(candidates, func(f *manifestLink) bool { return entry.fitsNames(p.packages(f, files(f))) })
		candidates = prefer(candidates, func(f *manifestLink) bool { return p.files[f.Digest] != nil })
		candidates = prefer(candidates, func(f *manifestLink) bool { return entry.fitsVersions(p.packages(f, files(f))) })
	}
	if len(candidates) > 1 {
		p.addNote("%s:%s: several filtered catalogs fit the configuration, so it gets the newest: check its operators",
			l.Repository, l.Tag)
	}
	return slices.MaxFunc(candidates, func(a, b *manifestLink) int { return cmp.Compare(a.set, b.set) })
}

// prefer returns the candidates that fit, or all candidates if none fits.
func prefer(candidates []*manifestLink, fits func(*manifestLink) bool) []*manifestLink {
	if len(candidates) == 1 {
		return candidates
	}
	if fitting := those(candidates, fits); len(fitting) > 0 {
		return fitting
	}
	return candidates
}

func those(all []*manifestLink, keep func(*manifestLink) bool) []*manifestLink {
	return slices.DeleteFunc(slices.Clone(all), func(l *manifestLink) bool { return !keep(l) })
}

// extends reports whether an image starts with the layers of base.
func (p *publisher) extends(image, base *manifestLink) bool {
	upper, _ := p.opener().Image(image.Digest) // an unreadable image has no layers
	lower, _ := p.opener().Image(base.Digest)
	n := len(lower.Layers)
	same := func(a, b ocispec.Descriptor) bool { return a.Digest == b.Digest }
	return n > 0 && len(upper.Layers) > n && slices.EqualFunc(upper.Layers[:n], lower.Layers, same)
}

// packages returns the packages of a filtered catalog, or none if it is unreadable.
func (p *publisher) packages(catalog *manifestLink, files filterFiles) map[string]olm.Package {
	walk, err := p.catalogFiles(catalog.Digest, files)
	if err != nil {
		return nil
	}
	all, _ := olm.Packages(walk) // recordCatalog reports the error, if this catalog is chosen
	return all
}

// filterTags returns the tags that newer and older versions of oc-mirror give to the entry's filtered catalog. Each is
// the MD5 sum of the entry without its targets.
func (o mirrorOperator) filterTags(full digest.Digest) (tags []string) {
	o.TargetCatalog, o.TargetTag = "", ""
	repository, _, _, _ := remote.Cut(strings.TrimPrefix(o.Catalog, "docker://")) // an invalid name matches no tag
	for _, name := range []string{repository + "@" + full.String(), o.Catalog} {
		o.Catalog = name
		text, _ := json.Marshal(o)                                                        // these types always encode
		filterNames.Run(func() { tags = append(tags, fmt.Sprintf("%x", md5.Sum(text))) }) //nolint:gosec // only a name
	}
	return tags
}

// fitsNames reports whether a catalog has exactly the packages of the entry.
func (o mirrorOperator) fitsNames(offered map[string]olm.Package) bool {
	absent := func(p mirrorPackage) bool { return offered[p.Name].Channels == nil }
	return len(offered) > 0 && len(offered) == len(o.Packages) && !slices.ContainsFunc(o.Packages, absent)
}

// fitsVersions reports whether a catalog has the channels of the entry, and whether they end at its bounds.
func (o mirrorOperator) fitsVersions(offered map[string]olm.Package) bool {
	for _, wanted := range o.Packages {
		p := offered[wanted.Name]
		if len(wanted.Channels) > 0 && len(wanted.Channels) != len(p.Channels) {
			return false
		}
		for channel := range p.Channels {
			if !wanted.fitsChannel(p, channel, o.Full) {
				return false
			}
		}
	}
	return len(offered) > 0
}

func (m mirrorPackage) fitsChannel(p olm.Package, channel string, full bool) bool {
	from, to := m.MinVersion, m.MaxVersion
	if at := slices.IndexFunc(m.Channels, func(c mirrorChannel) bool { return c.Name == channel }); at >= 0 {
		from, to = cmp.Or(m.Channels[at].MinVersion, from), cmp.Or(m.Channels[at].MaxVersion, to)
	} else if len(m.Channels) > 0 {
		return false
	}
	lowest, highest := p.Ends(channel)
	if from == "" && to == "" {
		onlyHead := lowest == highest
		return full || onlyHead
	}
	return (from == "" || from == lowest) && (to == "" || to == highest)
}
