package inventory

import (
	"slices"

	"skerry.dev/skerry/appliance/oci/layer"
)

// Merge returns the files that a container sees. The lowest layer comes first.
func Merge(layers []*Inventory) []*File {
	var files []*File
	for _, v := range layers {
		files = slices.DeleteFunc(files, v.hides)
		for i := range v.Files {
			files = append(files, &v.Files[i])
		}
	}
	return files
}

// hides reports whether the layer removes or replaces a file of a lower layer.
func (v *Inventory) hides(f *File) bool {
	if v.Mask == nil {
		var b layer.MaskBuilder
		for _, name := range v.Removed {
			b.Add(layer.Whiteout, name)
		}
		for i := range v.Files {
			b.Add(layer.File, v.Files[i].Path)
		}
		v.Mask = b.Mask()
	}
	return v.Mask.Hides(f.Path)
}

// Builds returns a function that tells the build of the layer which brought an RPM. A layer without one has that of the
// layer below it. Red Hat describes its base layer in the second one.
func Builds(layers []*Inventory) func(Package) Build {
	builds := map[[2]string]Build{}
	var build Build
	if len(layers) > 1 {
		build = layers[1].Build
	}
	for _, v := range layers {
		if v.Build != (Build{}) {
			build = v.Build
		}
		for _, f := range v.Files {
			if f.Kind != RPM {
				continue
			}
			for _, p := range f.Packages {
				if _, older := builds[[2]string{p.Name, p.Version}]; !older {
					builds[[2]string{p.Name, p.Version}] = build
				}
			}
		}
	}
	return func(p Package) Build { return builds[[2]string{p.Name, p.Version}] }
}
