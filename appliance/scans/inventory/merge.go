package inventory

import (
	"iter"
	"slices"
)

// Merge returns the files that a container sees. The lowest layer comes first.
func Merge(layers []*Inventory) []*File {
	var files []*File
	for _, layer := range layers {
		files = slices.DeleteFunc(files, layer.hides)
		for i := range layer.Files {
			files = append(files, &layer.Files[i])
		}
	}
	return files
}

// hides reports whether the layer removes or replaces a file of a lower layer.
func (v *Inventory) hides(f *File) bool {
	if v.touched == nil {
		v.touched = map[string]bool{}
		for _, name := range v.Removed {
			v.touch(name)
		}
		for i := range v.Files {
			v.touch(v.Files[i].Path)
		}
	}
	for dir := range parents(f.Path) {
		if gone, touched := v.touched[dir]; gone || !touched {
			return gone
		}
	}
	_, touched := v.touched[f.Path] // even a directory replaces the file
	return touched
}

// touch records a path as gone, and its parents as directories.
func (v *Inventory) touch(name string) {
	for dir := range parents(name) {
		if !v.touched[dir] {
			v.touched[dir] = false
		}
	}
	v.touched[name] = true
}

// parents yields the directories above a path, from the root down.
func parents(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range len(name) {
			if (i == 0 || name[i] == '/') && !yield(name[:i]) {
				return
			}
		}
	}
}

// Builds returns a function that tells the build of the layer which brought an RPM. A layer without one has that of the
// layer below it. Red Hat describes its base layer in the second one.
func Builds(layers []*Inventory) func(Package) Build {
	builds := map[[2]string]Build{}
	var build Build
	if len(layers) > 1 {
		build = layers[1].Build
	}
	for _, layer := range layers {
		if layer.Build != (Build{}) {
			build = layer.Build
		}
		for _, f := range layer.Files {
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
