package inventory

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
)

// readComposer reads composer/installed.json. Composer 1 writes an array, and Composer 2 an object with that array.
func readComposer(_, text string) (*File, error) {
	f := &File{Kind: Composer}
	var installed struct {
		Packages []struct{ Name, Version string }
	}
	text = strings.TrimSpace(text)
	var target any = &installed
	if strings.HasPrefix(text, "[") {
		target = &installed.Packages
	}
	var err error
	if json.Unmarshal([]byte(text), target) != nil || installed.Packages == nil {
		err = errList
	}
	for _, listed := range installed.Packages {
		if listed.Name == "" {
			err = errList
			continue
		}
		f.Packages = append(f.Packages, composerPackage(listed.Name, listed.Version))
	}
	return f, err
}

func composerPackage(name, version string) Package {
	p := Package{Name: name, Version: version}
	if strings.HasPrefix(version, "dev-") || endsIn(version, "-dev") {
		p.Unassessed = "a branch instead of a version"
	}
	return p
}

// readStrayComposer looks at an installed.json outside its usual directory. Other programs also use that name.
func readStrayComposer(name, text string) (*File, error) {
	if strings.Contains(text, `"packages"`) || strings.Contains(text, `"version_normalized"`) {
		return noReader(name, nil)
	}
	return nil, nil
}

// readComposerLock returns a gap, because a lock file does not say what is installed. It lists the locked packages for
// [VendorDirs.Supersede].
func readComposerLock(name, text string) (*File, error) {
	var lock struct {
		Packages []struct{ Name, Version string }
		Dev      []struct{ Name, Version string } `json:"packages-dev"`
	}
	f, err := noReader(name, nil)
	if json.Unmarshal([]byte(text), &lock) != nil {
		return f, err
	}
	if len(lock.Packages) == 0 {
		lock.Packages = lock.Dev
	}
	for _, p := range lock.Packages {
		f.Components = append(f.Components, p.Name+" "+p.Version)
	}
	return f, err
}

// VendorDirs describes what Composer has installed.
type VendorDirs struct {
	dirs      map[string]bool // the vendor directories
	libraries map[string]bool // the directories of the packages
	packages  map[string]bool // their names and versions
}

// VendorDirsOf finds the vendor directories among the files of [Merge].
func VendorDirsOf(files []*File) VendorDirs {
	v := VendorDirs{map[string]bool{}, map[string]bool{}, map[string]bool{}}
	for _, f := range files {
		if f.Kind != Composer {
			continue
		}
		dir := path.Dir(path.Dir(f.Path))
		v.dirs[dir] = true
		for _, p := range f.Packages {
			v.libraries[path.Join(dir, p.Name)] = true
			v.packages[p.Name+" "+p.Version] = true
		}
	}
	return v
}

// Supersede reports whether f is a composer.lock that is no gap. Either its packages are installed, or it is part of an
// installed library, and Composer ignores it.
func (v VendorDirs) Supersede(f *File) bool {
	if path.Base(f.Path) != "composer.lock" {
		return false
	}
	project := path.Dir(f.Path)
	for dir := project; dir != "."; dir = path.Dir(dir) {
		if v.libraries[dir] || v.dirs[dir] && path.Base(dir) == "vendor" {
			return true
		}
	}
	switch {
	case v.dirs[path.Join(project, "vendor")]:
		return true
	case len(f.Components) == 0: // also in old inventories
		return v.dirs[project]
	}
	return !slices.ContainsFunc(f.Components, func(locked string) bool { return !v.packages[locked] })
}
