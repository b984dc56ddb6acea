package imageset

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/meta"
)

// A catalogTarget has the names of a catalog behind the air gap, each as REPOSITORY:TAG (ADR 205).
type catalogTarget struct {
	vendor string   // the name without targetCatalog and targetTag
	names  []string // clusters use the first one
}

func (o operator) hasTarget() bool {
	return o.TargetName != "" || o.TargetCatalog != "" || o.TargetTag != ""
}

// target returns the names of the entry's catalog. As in oc-mirror, a target has no host. If it has the vendor's path,
// the catalog also gets the name with the host, because an older catalog there would take its place.
func (o operator) target() (catalogTarget, error) {
	source, err := bundle.ParseName(o.Catalog)
	if err != nil {
		return catalogTarget{}, err
	}
	if source.Tag == "" {
		source.Tag = olm.FilteredTag(source.Digest)
	}
	t := catalogTarget{vendor: source.Repository + ":" + source.Tag}
	_, vendorPath, _ := strings.Cut(source.From, "/")
	vendorPath = cmp.Or(vendorPath, source.Repository)
	repository, tag := cmp.Or(o.TargetCatalog, vendorPath), cmp.Or(o.TargetTag, source.Tag)
	if o.TargetCatalog == "" && o.TargetName != "" {
		repository = path.Join(path.Dir(vendorPath), o.TargetName)
	}
	if repository == vendorPath {
		t.names = []string{source.Repository + ":" + tag}
	}
	if !o.hasTarget() {
		return t, nil
	}
	if _, err := meta.ParseRepoName(repository); err != nil {
		return t, fmt.Errorf("targetCatalog %.300q is invalid: write a path in lower case, such as team/index, and put a "+
			"tag into targetTag", repository)
	}
	if _, err := meta.ParseTag(tag); err != nil {
		return t, fmt.Errorf("targetTag %.300q is invalid: write a tag, such as v4.20", tag)
	}
	t.names = slices.Compact(append(t.names, repository+":"+tag))
	return t, nil
}

// loadedName returns the name by which a check finds the entry's catalog behind the air gap.
func (o operator) loadedName() string {
	if t, err := o.target(); err == nil && o.hasTarget() {
		return "/" + t.names[len(t.names)-1]
	}
	return qualifiedName(o.Catalog)
}

func (t catalogTarget) overlaps(other catalogTarget) bool {
	return slices.ContainsFunc(t.names, func(name string) bool { return slices.Contains(other.names, name) })
}

// publish adds an image to s under the names of the target. It replaces the images that had these names.
func (t catalogTarget) publish(s *Set, image bundle.Made, platforms []bundle.Platform) {
	record := olm.Record{Catalog: true, Filtered: len(image.Manifests) > 0, OwnName: t.names[0] == t.vendor}
	if !record.OwnName {
		record.RenamedFrom = t.vendor
	}
	s.Images = slices.DeleteFunc(s.Images, func(other string) bool {
		n, err := bundle.ParseName(other)
		return err == nil && n.Digest == "" && slices.Contains(t.names, n.Repository+":"+n.Tag)
	})
	for _, name := range t.names {
		image.Image = "/" + name
		s.Record(image.Image, record)
		s.putMade(image, platforms)
	}
}
