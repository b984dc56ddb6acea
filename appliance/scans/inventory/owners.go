package inventory

import (
	"cmp"
	"hash/fnv"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/layer"
)

// fileOwners knows which files belong to packages of the operating system. It keeps only the pathKey of each file.
type fileOwners struct {
	byFile map[uint64]*owner
	unseen map[uint64]bool   // the files that may have libraries, unless markOwned has found them in this layer
	debs   map[string]*owner // by their names; another file has their vendors
	rivals map[uint64]*owner // a second deb that lists the file, because one has diverted or replaced the other's
}

// An owner is a package of the operating system.
type owner struct {
	name, vendor string
	origin       Origin
}

func newFileOwners() fileOwners {
	return fileOwners{map[uint64]*owner{}, map[uint64]bool{}, map[string]*owner{}, map[uint64]*owner{}}
}

// pathKey is the same for /bin/sh and /usr/bin/sh, because packages name the one and layers have the other. Keys are
// stored, so the hash must not change.
func pathKey(name string) uint64 {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(strings.TrimPrefix(name, "usr/"))) // a hash never fails
	return hash.Sum64()
}

func (w *walker) addOwned(name string, by *owner) {
	name = layer.Clean(name)
	key := pathKey(name)
	if earlier := w.owners.byFile[key]; earlier != nil && earlier == w.owners.debs[earlier.name] {
		w.owners.rivals[key] = earlier
	}
	w.owners.byFile[key] = by
	if w.parserFor(name) != nil || mayBeProgram(name) {
		w.owners.unseen[key] = true
	}
}

// mayBeProgram reports whether distributions install programs under such a name.
func mayBeProgram(name string) bool {
	if strings.Contains(name, "bin/") || strings.Contains(name, "libexec/") {
		return true
	}
	return strings.HasPrefix(name, "usr/lib") && path.Ext(name) == "" && !strings.Contains(name, "/.build-id/")
}

// readSums reads the list of the files of a Debian package, NAME[:ARCH].md5sums.
func (w *walker) readSums(name, text string) (*File, error) {
	deb, _, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".md5sums"), ":")
	if w.owners.debs[deb] == nil {
		w.owners.debs[deb] = &owner{name: clip(deb), origin: FromEither}
	}
	for line := range strings.SplitSeq(text, "\n") {
		if _, file, found := strings.Cut(line, "  "); found && debianInstalls(file) {
			w.addOwned(file, w.owners.debs[deb])
		}
	}
	return nil, nil
}

// debianInstalls reports whether Debian's policy allows a package to have this file. A file in another place, such as
// /opt, is from a third party, so the distribution's advisories do not cover it.
func debianInstalls(file string) bool {
	file = layer.Clean(file)
	switch top, _, _ := strings.Cut(file, "/"); top {
	case "bin", "boot", "etc", "lib", "lib32", "lib64", "libx32", "sbin", "usr", "var":
		return !strings.HasPrefix(file, "usr/local/")
	}
	return false
}

func (o fileOwners) addDebs(packages []Package) {
	for _, p := range packages {
		if by := o.debs[p.Name]; by != nil {
			by.vendor, by.origin = p.Vendor, p.Origin
		}
	}
}

// preferVendors gives a file that two debs list to the one that is more likely a vendor's.
func (o fileOwners) preferVendors() {
	for key, rival := range o.rivals {
		if rival.origin > o.byFile[key].origin {
			o.byFile[key] = rival
		}
	}
}

// markOwned sets the owner of each file. The target of a hard link has the owner of the link, as in ostree's store.
func (w *walker) markOwned() {
	for _, f := range w.files {
		if f.Kind == Dpkg {
			w.owners.addDebs(f.Packages)
		}
	}
	w.owners.preferVendors()
	for link, target := range w.targets {
		if by := w.owners.byFile[pathKey(link)]; by != nil {
			w.owners.byFile[pathKey(target)] = by
		}
	}
	for name, f := range w.files {
		by := w.owners.byFile[pathKey(name)]
		if by == nil || !f.ownable() {
			continue
		}
		delete(w.owners.unseen, pathKey(name))
		f.Owned, f.Owner, f.Vendor = true, by.name, by.vendor
		if f.BareExecutable() && by.origin == FromDistribution { // there are hundreds, and no report lists them
			delete(w.files, name)
		}
	}
}

func (f *File) ownable() bool { return f.Kind != "" && !f.Kind.System() }

// installsElsewhere returns [Inventory.Installs]. If that weighs too much, it returns nil, so the files are matched.
func (w *walker) installsElsewhere() map[uint64]string {
	installs, weight := map[uint64]string{}, 0
	for key := range w.owners.unseen {
		installs[key] = w.owners.byFile[key].name
		weight += pathWeight(installs[key])
	}
	if weight > w.left.weight {
		return nil
	}
	w.left.weight -= weight
	return installs
}

// FindOwners completes the result of [Merge] for images that have their package list in a layer of its own, as apko and
// rpm-ostree build them. It replaces files with copies, because images share them.
func FindOwners(layers []*Inventory, files []*File) {
	for at, f := range files {
		if f.Owned || !f.ownable() {
			continue
		}
		if name := ownerInAnotherLayer(layers, f); name != "" {
			files[at] = new(*f)
			files[at].Owned, files[at].Owner = true, name
		}
	}
}

// ownerInAnotherLayer returns "" if several layers have the path, because the file of the package was then replaced.
func ownerInAnotherLayer(layers []*Inventory, f *File) (name string) {
	key := pathKey(f.Path)
	for _, v := range layers {
		name = cmp.Or(v.Installs[key], name)
	}
	if name == "" {
		return ""
	}
	hasPath := func(v *Inventory) bool { return v.hides(f) }
	if first := slices.IndexFunc(layers, hasPath); slices.ContainsFunc(layers[first+1:], hasPath) {
		return ""
	}
	return name
}
