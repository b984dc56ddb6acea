package inventory

import (
	"hash/maphash"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/oci/layer"
)

// fileOwners knows which files belong to packages of the operating system. It keeps only hashes of their many paths.
type fileOwners struct {
	seed   maphash.Seed
	byFile map[uint64]*owner
	debs   map[string][]uint64 // by package; another file has the vendors
}

// An owner is a package of the operating system.
type owner struct{ name, vendor string }

func newFileOwners() fileOwners {
	return fileOwners{maphash.MakeSeed(), map[uint64]*owner{}, map[string][]uint64{}}
}

// key is the same for /bin/sh and /usr/bin/sh, because packages name the one and layers have the other.
func (o fileOwners) key(name string) uint64 {
	return maphash.String(o.seed, strings.TrimPrefix(strings.TrimPrefix(name, "/"), "usr/"))
}

func (o fileOwners) add(name string, by *owner) { o.byFile[o.key(name)] = by }

// readSums reads the list of the files of a Debian package, NAME[:ARCH].md5sums.
func (o fileOwners) readSums(name, text string) (*File, error) {
	deb, _, _ := strings.Cut(strings.TrimSuffix(path.Base(name), ".md5sums"), ":")
	for line := range strings.SplitSeq(text, "\n") {
		if _, file, found := strings.Cut(line, "  "); found && debianInstalls(file) {
			o.debs[deb] = append(o.debs[deb], o.key(file))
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
		by := &owner{p.Name, p.Vendor}
		for _, key := range o.debs[p.Name] {
			o.byFile[key] = by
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
	for link, target := range w.targets {
		if by := w.owners.byFile[w.owners.key(link)]; by != nil {
			w.owners.add(target, by)
		}
	}
	for name, f := range w.files {
		if by := w.owners.byFile[w.owners.key(name)]; by != nil && f.Kind != "" && !f.Kind.System() {
			f.Owned, f.Owner, f.Vendor = true, by.name, by.vendor
		}
	}
}
