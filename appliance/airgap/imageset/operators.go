package imageset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/remote"
)

// A catalogWanted has the entries of mirror.operators that name one catalog. They share one filtered catalog, because a
// tag names one image.
type catalogWanted []operator

// byCatalog groups the entries of mirror.operators, in the order of the file.
func byCatalog(operators []operator) (all []catalogWanted) {
	for _, o := range operators {
		if i := slices.IndexFunc(all, func(c catalogWanted) bool { return sameImage(c[0].Catalog, o.Catalog) }); i >= 0 {
			o.Catalog = all[i][0].Catalog
			all[i] = append(all[i], o)
		} else {
			all = append(all, catalogWanted{o})
		}
	}
	return all
}

// sameImage reports whether two names differ only in their spelling.
func sameImage(a, b string) bool {
	x, errA := parseName(a)
	y, errB := parseName(b)
	return errA == nil && errB == nil && x.blockers()[1] == y.blockers()[1] && x.digest == y.digest
}

// resolve adds the catalog, the selected operator bundles, and their related images. If from is not nil, the catalog is
// filtered.
func (c catalogWanted) resolve(ctx context.Context, s *Set, files Files, from Extender) error {
	image := c[0].Catalog
	if strings.HasPrefix(image, "oci:") {
		return errors.New("a catalog in a directory is not read: name one in a registry")
	}
	var documents *shelf
	source := image
	if from != nil && !s.Blocked(image) && !slices.ContainsFunc(c, operator.isWhole) {
		// The digest makes sure that documents and layers come from one image, even if the tag moves meanwhile.
		repository, _, _, err := remote.Cut(image)
		if err != nil {
			return err
		}
		top, _, err := from.Manifest(ctx, image)
		if err != nil {
			return err
		}
		source = repository + "@" + top.Digest.String()
		documents = newShelf(c.packages())
	}
	platforms, err := platformsOf(c[0].Platforms)
	if err != nil {
		return err
	}
	all, unread, err := readCatalog(ctx, files, source, platforms, documents)
	if err != nil {
		return err
	}
	if unread != "" {
		s.note("%s: files such as %.200q: unlike oc-mirror, Skerry reads only .json, .yaml and .yml", image, unread)
	}
	selected := map[string]selection{}
	for _, o := range c {
		if err := o.add(s, all, selected); err != nil {
			return err
		}
	}
	if documents == nil {
		return nil
	}
	offers, whole := c.offers(s, all, selected)
	if whole {
		return nil
	}
	return c.filter(ctx, s, from, source, documents, offers, len(all))
}

// packages returns the names of the selected packages, or nil for all packages.
func (c catalogWanted) packages() map[string]bool {
	names := map[string]bool{}
	for _, o := range c {
		if len(o.Packages) == 0 {
			return nil
		}
		for _, w := range o.Packages {
			names[w.Name] = true
		}
	}
	return names
}

// offers returns the packages of the filtered catalog, and whether they are the whole catalog.
func (c catalogWanted) offers(s *Set, all catalog, selected map[string]selection) (_ map[string]offer, whole bool) {
	offers, whole := map[string]offer{}, true
	for _, name := range slices.Sorted(maps.Keys(selected)) {
		note := func(text string) { s.note("%s: package %s: %s", c[0].Catalog, name, text) }
		if o := all[name].offer(selected[name], note); len(o.channels) > 0 {
			offers[name], whole = o, whole && o.isAll(all[name])
		} else {
			note("the filtered catalog lacks the package, because no channel lists a selected version")
		}
	}
	return offers, whole && len(offers) == len(all)
}

// filter replaces the catalog in s with a filtered one. A digest cannot name the filtered catalog. A catalog with a
// digest therefore stays in s, and the filtered catalog gets a tag.
func (c catalogWanted) filter(
	ctx context.Context, s *Set, from Extender, source string, documents *shelf, offers map[string]offer, packages int,
) error {
	image := c[0].Catalog
	e, err := filtered(documents, offers)
	if err != nil {
		return err
	}
	made, err := from.Extend(ctx, source, e)
	if err != nil {
		return fmt.Errorf("filter the catalog: %w", err)
	}
	made.Image = image
	made.Remark = fmt.Sprintf("filtered: %d of %d packages", len(offers), packages)
	s.Images = slices.DeleteFunc(s.Images, func(other string) bool { return sameImage(image, other) })
	if repository, tag, d, _ := remote.Cut(image); d != "" { // resolve has checked the name
		if tag == "" {
			tag = "filtered-" + d.Encoded()[:12]
		}
		made.Image = repository + ":" + tag
		s.Platforms[made.Image] = s.Platforms[image]
		s.Add(source, s.Platforms[image])
		s.note("%s: the digest still names the whole catalog: give the cluster %s", image, made.Image)
	}
	s.Made = append(s.Made, made)
	s.note("%s: the vendor's signature, because it does not fit a filtered catalog: if a policy demands a signature, "+
		"sign the catalog yourself, or take the whole catalog with full: true and without packages", made.Image)
	return nil
}
