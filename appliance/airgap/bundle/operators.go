package bundle

import (
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/olm"
)

// A Catalog is an operator catalog in [ImageList].
type Catalog struct {
	Operators []Operator
	// Without changes the catalog in w so that it does not offer the operators with the given names. It is nil if the
	// catalog must remain unchanged.
	Without func(ctx context.Context, w *ImageList, incomplete map[string]bool) error
	// Finish adds the record and the advice to w, once the offered operators are known.
	Finish func(w *ImageList)
}

// An Operator is one version of a package. OLM can install it as soon as its bundle image is present, so that image
// travels only together with all the others.
type Operator struct {
	Name     string   // for messages; unique in its catalog
	Bundle   string   // the bundle image
	Images   []string // including Bundle; those that are not in [ImageList.Images] do not count
	Optional bool     // only an update path needs it
}

// Incomplete returns the message for an operator that lacks an image.
func (o Operator) Incomplete(why string) string {
	return fmt.Sprintf("%s cannot be installed, because %s: select another version, or add the image to blockedImages "+
		"if the cluster does not need it", o.Name, why)
}

// ReportIncomplete records that an operator lacks an image.
func (w *ImageList) ReportIncomplete(o Operator, why string) {
	if o.Optional {
		w.Warnings = append(w.Warnings, fmt.Sprintf("%s is left out of the update path, because %s", o.Name, why))
	} else {
		w.Lacking = append(w.Lacking, o.Incomplete(why))
	}
}

// bundleImages returns the bundle images of all operators. They have only manifests, and usually claim to be for amd64.
func (w ImageList) bundleImages() map[string]bool {
	all := map[string]bool{}
	for _, c := range w.Catalogs {
		for _, o := range c.Operators {
			all[o.Bundle] = true
		}
	}
	return all
}

// A plannedOperator is an [Operator] whose manifests were all found.
type plannedOperator struct {
	Name   string          `json:"name"`
	Bundle digest.Digest   `json:"bundle"`
	Images []digest.Digest `json:"images"`
}

// plan returns the digests of the operator's images, or the name of an image that is absent or lacks a platform.
func (o Operator) plan(listed map[string]*repoContent) (p plannedOperator, absent string) {
	p.Name = o.Name
	for _, image := range o.Images {
		f := listed[image]
		if f == nil {
			continue
		}
		if f.root.Digest == "" || f.partial {
			return p, image
		}
		if image == o.Bundle {
			p.Bundle = f.root.Digest
		}
		p.Images = append(p.Images, f.root.Digest)
	}
	return p, ""
}

// withhold removes the incomplete operators from their catalogs, and their bundle images from the list. It returns the
// other operators.
func (w *ImageList) withhold(
	ctx context.Context, listed map[string]*repoContent,
) (complete []plannedOperator, err error) {
	withheld := map[string]bool{}
	for _, c := range w.Catalogs {
		incomplete := map[string]bool{}
		for _, o := range c.Operators {
			planned, absent := o.plan(listed)
			if absent == "" {
				complete = append(complete, planned)
				continue
			}
			incomplete[o.Name] = true
			w.ReportIncomplete(o, absent+" is missing")
			if o.Optional && !w.optional[o.Bundle] { // another entry of the file asks for the image
				continue
			}
			if f := listed[o.Bundle]; f != nil && !withheld[o.Bundle] {
				withheld[o.Bundle] = true
				w.Lacking = append(w.Lacking, f.lacking...)
			}
		}
		if len(incomplete) == 0 || c.Without == nil {
			continue
		}
		if err := c.Without(ctx, w, incomplete); err != nil {
			return nil, err
		}
	}
	w.Images = slices.DeleteFunc(w.Images, func(image string) bool { return withheld[image] })
	return complete, nil
}

// dropIncompleteOperators removes the bundle images of the operators whose images have lost a layer. damaged has the
// names of these images. The catalog is already written, so it still lists the operators.
func (s *state) dropIncompleteOperators(damaged map[digest.Digest]string) {
	withheld := map[digest.Digest]bool{}
	for _, o := range s.Operators {
		if i := slices.IndexFunc(o.Images, func(d digest.Digest) bool { return damaged[d] != "" }); i >= 0 {
			withheld[o.Bundle] = true
			s.reportLoss(o.Bundle, Operator{Name: o.Name}.Incomplete(damaged[o.Images[i]]+" lacks a layer"))
		}
	}
	for i, r := range s.Index.Repositories {
		s.Index.Repositories[i].Manifests = slices.DeleteFunc(r.Manifests, func(m Manifest) bool {
			return withheld[m.Digest]
		})
	}
}

// addRecord attaches a record to the image, and adds its bytes to content.
func (c *repoContent) addRecord(r olm.Record, content map[digest.Digest][]byte) {
	payload := r.Manifest(c.root)
	empty := ocispec.DescriptorEmptyJSON
	m := Manifest{Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest}
	content[m.Digest] = payload
	content[empty.Digest] = empty.Data
	c.add(m, payload)
	c.blobs = append(c.blobs, empty)
}
