package imageset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

// A catalogRequest has the entries of mirror.operators that have the same catalog and target. They share one filtered
// catalog, because a tag names one image.
type catalogRequest struct {
	entries []operator
	target  catalogTarget
}

func (r catalogRequest) hasTarget() bool { return slices.ContainsFunc(r.entries, operator.hasTarget) }

// withEntry adds an entry of mirror.operators to its request, or appends a request for it.
func withEntry(all []catalogRequest, o operator) ([]catalogRequest, error) {
	if strings.HasPrefix(o.Catalog, "oci:") {
		return nil, errors.New("a catalog in a directory is not read: name one in a registry")
	}
	target, err := o.target()
	if err != nil {
		return nil, err
	}
	for i, r := range all {
		switch catalog := r.entries[0].Catalog; {
		case !r.target.overlaps(target):
		case sameImage(catalog, o.Catalog):
			o.Catalog = catalog
			all[i].entries = append(r.entries, o)
			if o.hasTarget() {
				all[i].target = target
			}
			return all, nil
		case o.hasTarget() || r.hasTarget():
			return nil, fmt.Errorf("it would get the same name as %s: change targetCatalog or targetTag", catalog)
		}
	}
	return append(all, catalogRequest{[]operator{o}, target}), nil
}

// sameImage reports whether two names differ only in their spelling.
func sameImage(a, b string) bool {
	x, errA := parseName(a)
	y, errB := parseName(b)
	return errA == nil && errB == nil && x.blockers()[1] == y.blockers()[1] && x.digest == y.digest
}

// resolveOperators adds the catalogs, the selected operator bundles, and their related images. If from is not nil, the
// catalogs are filtered.
func resolveOperators(ctx context.Context, s *Set, entries []operator, files Files, from Extender) (err error) {
	var requests []catalogRequest
	for _, o := range entries {
		if requests, err = withEntry(requests, o); err != nil {
			return fmt.Errorf("mirror.operators: %s: %w", o.Catalog, err)
		}
	}
	var all []*catalogSelection
	for _, wanted := range requests {
		c, err := wanted.read(ctx, s, files, from)
		if err == nil {
			err = c.add(ctx, s, wanted)
		}
		if err != nil {
			return fmt.Errorf("mirror.operators: %s: %w", wanted.entries[0].Catalog, err)
		}
		all = append(all, c)
	}
	noteRequired(s, all)
	return nil
}

// A catalogSelection is a catalog with its selected operators.
type catalogSelection struct {
	catalogIndex
	image     string            // as the file names it
	source    string            // the image that was read
	from      Extender          // nil if the catalog remains unchanged
	target    *catalogTarget    // nil if the catalog keeps its name
	platforms []bundle.Platform // of the catalog; empty means all
	selected  map[string]selection
	told      []string // the notes before any image was found missing

	entries    []operator
	names      []string     // of the catalog in [bundle.ImageList.Records]
	far        []olm.Offers // of the catalog's predecessors behind the air gap
	paths      []updatePath
	required   map[string]bool // the operators that the file itself selects, as describe names them
	incomplete []string        // the packages of which a selected version lacks an image
}

func (r catalogRequest) read(ctx context.Context, s *Set, files Files, from Extender) (*catalogSelection, error) {
	first := r.entries[0]
	c := &catalogSelection{image: first.Catalog, source: first.Catalog, selected: map[string]selection{}}
	repository, tag, d, err := remote.Cut(c.image)
	if err != nil {
		return nil, err
	}
	changeable := from != nil && !s.Blocked(c.image)
	if changeable && r.hasTarget() {
		c.target = &r.target
	}
	if changeable && !slices.ContainsFunc(r.entries, operator.isWhole) {
		c.from = from
	}
	if c.from != nil || c.target != nil {
		// The digest makes sure that documents and layers come from one image, even if the tag moves meanwhile.
		top, _, err := from.Manifest(ctx, c.image)
		if err != nil {
			return nil, err
		}
		c.source = repository + "@" + top.Digest.String()
	}
	platforms, err := platformsOf(first.Platforms)
	if err != nil {
		return nil, err
	}
	if c.catalogIndex, err = readCatalog(ctx, files, c.source, platforms); err != nil {
		return nil, err
	}
	if c.unread != "" {
		s.note("%s: files such as %.200q: unlike oc-mirror, Skerry reads only .json, .yaml and .yml", c.image, c.unread)
	}
	if c.target == nil {
		s.Record(c.image, olm.Record{Catalog: true, OwnName: true, Pinned: tag == "" && d != ""})
		c.names = []string{c.image}
	} else {
		for _, name := range c.target.names {
			c.names = append(c.names, "/"+name)
		}
	}
	return c, nil
}

// addWhole adds the unchanged catalog, for the platforms of all entries.
func (c *catalogSelection) addWhole(s *Set, entries []operator) error {
	var union Set
	for _, o := range entries {
		if err := union.add(o.Platforms, c.image); err != nil {
			return err
		}
	}
	c.platforms = union.Platforms[c.image]
	if c.target == nil {
		s.Add(c.image, c.platforms)
	} else {
		c.target.publish(s, bundle.Made{Base: c.source}, c.platforms)
	}
	return nil
}

// add adds the catalog and the operators that the entries select. It leaves out operators with an invalid image name.
func (c *catalogSelection) add(ctx context.Context, s *Set, r catalogRequest) error {
	if err := c.selectOperators(s, r); err != nil {
		return err
	}

	listed := bundle.Catalog{Finish: c.finish}
	invalid := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(c.selected)) {
		for _, version := range c.selected[name].bundles() {
			b := c.packages[name].bundles[version]
			images, err := b.pulledImages(s.Blocked)
			o := bundle.Operator{Name: c.describe(name, version), Images: images}
			o.Optional = !c.required[o.Name]
			if err != nil {
				invalid[o.Name] = true
				s.ReportIncomplete(o, err.Error())
				continue
			}
			o.Bundle, _ = olm.ImageName(b.image) // a bundle that embeds its manifests needs no image
			listed.Operators = append(listed.Operators, o)
		}
	}
	if c.from != nil {
		listed.Without = c.without
		c.deselect(invalid)
		if err := c.filter(ctx, s); err != nil {
			return err
		}
	}
	c.told = s.Notes
	s.Catalogs = append(s.Catalogs, listed)
	return nil
}

// selectOperators adds the images of the entries, and then those of their update paths.
func (c *catalogSelection) selectOperators(s *Set, r catalogRequest) error {
	c.entries = r.entries
	if err := c.addWhole(s, c.entries); err != nil {
		return err
	}
	for _, o := range c.entries {
		if err := o.add(s, c.packages, c.selected); err != nil {
			return err
		}
	}

	c.required = map[string]bool{}
	for name, selected := range c.selected {
		for _, version := range selected.bundles() {
			c.required[c.describe(name, version)] = true
		}
	}

	c.far = r.farOffers(s.far, c.selected)
	for _, o := range c.entries {
		c.addPaths(s, o)
	}
	return nil
}

// finish is [bundle.Catalog.Finish].
func (c *catalogSelection) finish(w *bundle.ImageList) {
	offered := olm.Catalog{}
	if c.from == nil {
		for name, p := range c.packages {
			offered[name] = olm.Package{Channels: p.channels}
		}
	} else {
		offers, _ := c.filteredPackages(&Set{}) // filter has reported the notes
		for name, f := range offers {
			offered[name] = f.graph(c.packages[name])
		}
		for _, name := range c.names {
			record := w.Records[name]
			record.Omissions = c.encodeOmissions(offers, offered)
			w.Record(name, record)
		}
	}

	w.Added = append(w.Added, c.describePaths(offered)...)
	for _, far := range c.far {
		w.Warnings = append(w.Warnings, c.describeLosses(far, offered)...)
	}
}

// describe returns the name of a [bundle.Operator].
func (c *catalogSelection) describe(name, version string) string {
	return fmt.Sprintf("%s: package %s: %s", c.image, name, version)
}

func (c *catalogSelection) deselect(operators map[string]bool) {
	for name, s := range c.selected {
		for channel, versions := range s.channels {
			s.channels[channel] = slices.DeleteFunc(versions, func(v string) bool { return operators[c.describe(name, v)] })
			if len(s.channels[channel]) < len(versions) {
				c.incomplete = append(c.incomplete, name)
			}
		}
	}
	c.prunePaths()
}

// without is [bundle.Catalog.Without]. It reports the effects on other versions as lacking, unless only
// added versions are incomplete.
func (c *catalogSelection) without(ctx context.Context, w *bundle.ImageList, incomplete map[string]bool) error {
	c.deselect(incomplete)
	s := &Set{ImageList: *w}
	s.Notes = nil
	if err := c.filter(ctx, s); err != nil {
		return fmt.Errorf("mirror.operators: %s: %w", c.image, err)
	}

	notes := slices.DeleteFunc(s.Notes, func(note string) bool { return slices.Contains(c.told, note) })
	s.Notes = w.Notes
	*w = s.ImageList

	for name := range incomplete {
		if c.required[name] {
			w.Lacking = append(w.Lacking, notes...)
			break
		}
	}
	w.Notes = append(w.Notes, notes...)
	return nil
}

// filteredPackages returns the packages of the filtered catalog, and whether they are the whole catalog.
func (c *catalogSelection) filteredPackages(s *Set) (_ map[string]filteredPackage, whole bool) {
	offers, whole := map[string]filteredPackage{}, true
	for _, name := range slices.Sorted(maps.Keys(c.selected)) {
		note := func(text string) { s.note("%s: package %s: %s", c.image, name, text) }
		if o := c.packages[name].filter(c.selected[name], note); len(o.channels) > 0 {
			offers[name], whole = o, whole && o.isAll(c.packages[name])
		} else {
			note("the filtered catalog lacks the package, because no channel lists a selected version with all its images")
		}
	}
	return offers, whole && len(offers) == len(c.packages)
}

// filter replaces the catalog in s with one that offers only the selection.
func (c *catalogSelection) filter(ctx context.Context, s *Set) error {
	offers, whole := c.filteredPackages(s)
	if whole {
		return nil
	}
	e, err := c.filtered(offers)
	if err != nil {
		return err
	}
	made, err := c.from.Extend(ctx, c.source, e)
	if err != nil {
		return fmt.Errorf("filter the catalog: %w", err)
	}
	made.Remark = fmt.Sprintf("filtered: %d of %d packages", len(offers), len(c.packages))
	var name string
	if c.target == nil {
		name = c.replaceWhole(s, made)
		c.names = []string{name}
	} else {
		c.target.publish(s, made, c.platforms)
		name = c.target.names[0]
	}
	s.note("%s: the vendor's signature, because it does not fit a filtered catalog: if a policy demands a signature, "+
		"sign the catalog yourself, or take the whole catalog with full: true and without packages", name)
	return nil
}

// replaceWhole gives the vendor's name to a filtered catalog, and returns that name. A digest cannot name the filtered
// catalog. A catalog with a digest therefore stays in s, and the filtered catalog gets a tag.
func (c *catalogSelection) replaceWhole(s *Set, made bundle.Made) string {
	made.Image = c.image
	platforms := s.Platforms[c.image]
	s.Images = slices.DeleteFunc(s.Images, func(other string) bool { return sameImage(c.image, other) })
	if repository, tag, d, _ := remote.Cut(c.image); d != "" { // read has checked the name
		made.Image = repository + ":" + cmp.Or(tag, olm.FilteredTag(d))
		s.Add(c.source, platforms)
		s.note("%s: the digest still names the whole catalog: give the cluster %s", c.image, made.Image)
	}
	delete(s.Records, c.image)
	s.Record(made.Image, olm.Record{Catalog: true, OwnName: true, Filtered: true})
	s.putMade(made, platforms)
	return made.Image
}

// putMade adds a made image, and replaces an earlier one of the same name.
func (s *Set) putMade(made bundle.Made, platforms []bundle.Platform) {
	if s.Platforms == nil {
		s.Platforms = map[string][]bundle.Platform{}
	}
	s.Platforms[made.Image] = platforms
	s.Made = append(slices.DeleteFunc(s.Made, func(m bundle.Made) bool { return m.Image == made.Image }), made)
}
