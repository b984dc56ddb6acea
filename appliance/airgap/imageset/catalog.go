package imageset

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
)

var errNoCatalog = errors.New("it has no catalog at /configs")

// A catalog holds the packages of a file-based operator catalog, by name.
type catalog map[string]*operatorPackage

type operatorPackage struct {
	defaultChannel string
	channels       map[string][]entry
	bundles        map[string]operatorBundle
}

type entry = olm.Entry

type operatorBundle struct {
	version    *semver.Version // nil if the catalog gives no valid version
	image      string          // the bundle image
	images     []string        // including image, as the catalog spells them
	properties []olm.Property
}

// A catalogIndex has the names in a catalog. The documents are too large for memory, so a filter reads them again.
type catalogIndex struct {
	walk        olm.Walk
	packages    catalog
	documentIDs []documentID // of all documents, in their order
	unread      string       // one of the files that were skipped, or ""
}

// A documentID identifies a document.
type documentID struct{ owner, schema, name string }

// readCatalog reads the catalog from the directory /configs of an image.
func readCatalog(
	ctx context.Context, files Files, image string, platforms []bundle.Platform,
) (r catalogIndex, err error) {
	r.packages = catalog{}
	r.walk = func(each func(string, io.Reader) error) error { return files(ctx, image, platforms, olm.Dir, each) }
	r.unread, err = olm.Read(r.walk, func(d olm.Document) {
		r.documentIDs = append(r.documentIDs, documentID{d.Owner(), d.Schema, d.Name})
		if d.Defines() {
			r.packages.add(d)
		}
	})
	if err == nil && len(r.packages) == 0 {
		err = errNoCatalog
	}
	return r, err
}

func (c catalog) add(d olm.Document) {
	p := c[d.Owner()]
	if p == nil {
		p = &operatorPackage{channels: map[string][]entry{}, bundles: map[string]operatorBundle{}}
		c[d.Owner()] = p
	}
	switch d.Schema {
	case olm.SchemaPackage:
		p.defaultChannel = d.DefaultChannel
	case olm.SchemaChannel:
		p.channels[d.Name] = append(p.channels[d.Name], d.Entries...)
	case olm.SchemaBundle:
		b := operatorBundle{image: d.Image, images: d.Images(), properties: slices.Clone(d.Properties)}
		for _, property := range d.Properties {
			if property.Type == olm.ProvidesPackage {
				b.version, _ = semver.NewVersion(property.Value.Version) // no range has a bundle without one
			}
		}
		p.bundles[d.Name] = b
	}
}

// pulledImages returns the images that a cluster pulls for the bundle, without the blocked ones. It returns an error if
// one of them has an invalid name.
func (b operatorBundle) pulledImages(blocked func(string) bool) (images []string, err error) {
	for _, text := range b.images {
		if blocked(text) {
			continue
		}
		image, err := olm.ImageName(text)
		if err == nil {
			_, err = bundle.RepositoryOf(image)
		}
		if err != nil {
			return nil, err
		}
		images = append(images, image)
	}
	return images, nil
}
