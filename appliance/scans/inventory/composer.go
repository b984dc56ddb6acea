package inventory

import (
	"encoding/json"
	"path"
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

// VendorDirs has the directories into which Composer has installed packages.
type VendorDirs map[string]bool

// VendorDirsOf finds these directories among the files of [Merge].
func VendorDirsOf(files []*File) VendorDirs {
	dirs := VendorDirs{}
	for _, f := range files {
		if f.Kind == Composer {
			dirs[path.Dir(path.Dir(f.Path))] = true
		}
	}
	return dirs
}

// Supersede reports whether f is a composer.lock that is no gap. Either its packages are installed beside it, or it is
// part of an installed library, and Composer ignores it.
func (v VendorDirs) Supersede(f *File) bool {
	if path.Base(f.Path) != "composer.lock" {
		return false
	}
	for dir := path.Dir(f.Path); dir != "."; dir = path.Dir(dir) {
		if v[dir] && path.Base(dir) == "vendor" {
			return true
		}
	}
	return v[path.Join(path.Dir(f.Path), "vendor")]
}
