package archive

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/olm"
)

// mirrorFilters is the directory in which oc-mirror keeps the filters of one catalog.
const mirrorFilters = "/filtered-catalogs/"

var (
	// filterTag matches the tag of a filtered catalog, which is the MD5 sum of the filter.
	filterTag = lazy.Regexp(`^[0-9a-f]{32}$`)
	// filterFile captures the digest of the full catalog, the filter's tag, and the package if there is one.
	filterFile = lazy.Regexp(`/([0-9a-f]{64})` + mirrorFilters + `([0-9a-f]{32})/(?:catalog-config/([^/]+)/)?`)
)

// A publisher does what oc-mirror v2 does between its archive and a registry. In the archive, the vendor's tag is on
// the full catalog, and no name has a host.
type publisher struct {
	*contents
	config  mirrorConfig
	filters map[filterID]filterFiles
	wanted  wantedNames
}

// A filterID identifies a filtered catalog by the full catalog and by its own tag.
type filterID struct {
	full digest.Digest
	tag  string
}

// A filterFiles has the files of a filtered catalog in oc-mirror's working directory, by package. Unlike the layers,
// they are also in an incremental archive.
type filterFiles map[string][]*file

// publish changes the links to those that oc-mirror would push, and adds records for the cluster to c. It returns
// the links that belong to the archive's configuration.
func (t *tree) publish(c *contents, top string, links []manifestLink, incremental bool) []manifestLink {
	config, err := t.mirrorConfig(top, c.when)
	if err != nil {
		c.addNote("the ImageSetConfiguration is unreadable (%.200v), so its additionalImages %s", err, noMirrors)
	}
	p := &publisher{contents: c, config: config, filters: t.filters(top)}
	p.wanted = wantedNames{names: map[cacheName]bool{}, unknown: err != nil || config.isEmpty()}
	p.wantConfigured(links)
	tags := map[string][]*manifestLink{}
	for i, l := range links {
		if l.Tag != "" {
			tags[l.Repository] = append(tags[l.Repository], &links[i])
		}
	}
	for _, repository := range slices.Sorted(maps.Keys(tags)) {
		p.retagCatalogs(tags[repository])
	}
	p.otherImages(tags)
	p.wantReleases(links, t.signedReleases(top), incremental)
	return p.withoutLeftovers(links, incremental)
}

const noMirrors = "get no mirrors: apply an Upstream with offline: true for each of their registries"

func (t *tree) filters(top string) map[filterID]filterFiles {
	all := map[filterID]filterFiles{}
	for name, f := range t.files {
		if !strings.HasPrefix(name, top+mirrorWork) {
			continue
		}
		match := filterFile().FindStringSubmatch(name)
		if match == nil {
			continue
		}
		id := filterID{digest.NewDigestFromEncoded(digest.SHA256, match[1]), match[2]}
		if all[id] == nil {
			all[id] = filterFiles{}
		}
		if name := match[3]; name != "" {
			all[id][name] = append(all[id][name], f)
		}
	}
	return all
}

// retagCatalogs moves the vendor's tags of one repository to the filtered catalogs, which lose their own tags.
func (p *publisher) retagCatalogs(tags []*manifestLink) {
	var full, filtered []*manifestLink
	for _, l := range tags {
		switch {
		case filterTag().MatchString(l.Tag) && p.config.operator(l.Named) == nil:
			filtered = append(filtered, l)
		case p.isCatalog(l):
			full = append(full, l)
		}
	}
	for _, l := range full {
		if !p.wanted.has(l.Named) && !p.wanted.unknown {
			l.Tag = "" // the catalog of another configuration, whose operators are not here
			continue
		}
		from := p.filterOf(l, full, filtered)
		if entry := p.config.operator(l.Named); entry != nil && (from != nil || entry.isWhole()) {
			l.set = p.when.Unix() // the tag must move even if the archive returns to an earlier catalog
		}
		if from == nil {
			p.recordCatalog(l, false, nil)
			continue
		}
		files := p.filters[filterID{l.Digest, from.Tag}]
		if l.Tag == "sha256-"+l.Digest.Encoded() {
			l.Tag = olm.FilteredTag(l.Digest)
		}
		l.Digest = from.Digest
		l.set = max(l.set, from.set)
		p.wanted.add(l.Repository, l.Tag)
		p.recordCatalog(l, true, files)
	}
	if len(full) > 0 {
		for _, l := range filtered {
			l.Tag = ""
		}
	}
}

func (p *publisher) isCatalog(l *manifestLink) bool {
	for id := range p.filters {
		if id.full == l.Digest {
			return true
		}
	}
	walk, _ := p.opener().Catalog(l.Digest) // the load reports an unreadable image
	return walk != nil || p.config.operator(l.Named) != nil
}

// walk is an [olm.Walk].
func (f filterFiles) walk(each func(string, io.Reader) error) error {
	files := slices.Concat(slices.Collect(maps.Values(f))...)
	slices.SortFunc(files, func(a, b *file) int { return a.place - b.place })
	for _, one := range files {
		content, err := one.open()
		if err != nil {
			return err
		}
		if err := cmp.Or(each(one.name, content), content.Close()); err != nil {
			return err
		}
	}
	return nil
}

// recordCatalog records a catalog with the registries of its operators.
func (p *publisher) recordCatalog(l *manifestLink, filtered bool, files filterFiles) {
	packages, err := p.list(l.Digest, files)
	p.wantOperators(packages, err)
	if p.files[l.Digest] == nil {
		return // an earlier archive has brought the record
	}
	if err != nil {
		p.addNote("%s:%s is unreadable (%.200v), so its operators %s", l.Repository, l.Tag, err, noMirrors)
	}
	record := olm.Record{Catalog: true, Filtered: filtered}
	for _, images := range packages {
		for _, image := range images {
			host, _, _ := strings.Cut(image, "/")
			record.Registries = append(record.Registries, host)
		}
	}
	p.record(l, record)
}

func (p *publisher) list(catalog digest.Digest, files filterFiles) (olm.Listing, error) {
	walk, err := p.catalogFiles(catalog, files)
	if err != nil {
		return nil, err
	}
	return olm.List(walk)
}

func (p *publisher) catalogFiles(catalog digest.Digest, files filterFiles) (olm.Walk, error) {
	if len(files) > 0 {
		return files.walk, nil
	}
	walk, err := p.opener().Catalog(catalog)
	if walk == nil {
		return nil, cmp.Or(err, fmt.Errorf("it lacks the label %s", olm.ConfigsLabel))
	}
	return walk, nil
}

// otherImages records the registries of the additional images. tags has the tags of each repository.
func (p *publisher) otherImages(tags map[string][]*manifestLink) {
	for _, image := range p.config.AdditionalImages {
		host, repository, tag := image.cached()
		if image.TargetRepo != "" || image.TargetTag != "" {
			p.addNote("%.300s is renamed, so pull it from this registry as %.300s:%.200s", image.Name, repository, tag)
		}
		for _, l := range tags[repository] {
			if l.Tag == tag && host != "" && image.TargetRepo == "" {
				p.record(l, olm.Record{Registries: []string{host}})
			}
		}
	}
	if p.config.hasCharts() {
		p.addNote("the images of Helm charts %s", noMirrors)
	}
}

func (p *publisher) record(l *manifestLink, r olm.Record) {
	if subject, err := p.subject(l.Digest); err == nil { // the load reports an absent or unreadable image
		p.attach(l.Repository, r.Manifest(subject), ocispec.DescriptorEmptyJSON.Data)
	}
}

// opener reads the blobs. It prefers the documents in memory, because a compressed archive cannot seek.
func (c *contents) opener() bundle.Opener {
	return func(_ string, d digest.Digest) (io.ReadCloser, error) {
		switch f := c.files[d]; {
		case f == nil:
			return nil, fs.ErrNotExist
		case f.cached != nil && f.cached.text != nil:
			return memorySource(f.cached.text).open(f)
		default:
			return f.open()
		}
	}
}
