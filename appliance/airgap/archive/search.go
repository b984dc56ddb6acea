package archive

import (
	"errors"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// firstPart is the first file with the blobs of a bundle.
const firstPart = "part-0001.tar"

// A searchLocation describes a directory or an archive that is searched.
type searchLocation struct {
	name  string // the path, which may lead through archives
	depth int    // how many directories and archives are above it
	// strict is true directly in the directory or archive that the user has named. There, each file of an unknown type is
	// reported, because it may be an archive that is damaged or encrypted.
	strict bool
	beside bool // whether a directory above has images itself
	zarf   bool // whether it is part of a package of Zarf
}

// child returns the location of a file or a directory in s.
func (s searchLocation) child(name string) searchLocation {
	s.name = filepath.Join(s.name, name)
	s.depth = s.depth + 1
	return s
}

// mayHold reports whether a file at s may be an archive of images. Beside images, only its name can tell an archive
// from a layer, or from an upload that was never finished.
func (s searchLocation) mayHold(name string, f *file) bool {
	if !s.beside {
		return f.size > 0 || f.linked || archiveName(name)
	}
	if f.linked || roleOf(name) == useful || name == dockerLayer {
		return false
	}
	return archiveName(name) || archiveName(strings.TrimSuffix(name, path.Ext(name))) // the second is for pieces
}

// A dirListing has the files that are directly in a directory, by name.
type dirListing struct {
	at     searchLocation
	files  map[string]*file
	sorted []string // the result of names; nil until it is needed
}

// names returns the names of the files.
func (l *dirListing) names() []string {
	if l.sorted == nil {
		l.sorted = slices.Sorted(maps.Keys(l.files))
	}
	return l.sorted
}

// A candidate is a file that may be an archive.
type candidate struct {
	in   *dirListing
	name string
}

// search adds the images in a tree, whether that is a directory or an archive. It queues the archives in the tree, in
// the order in which they are read fastest.
func (c *collector) search(t *tree, at searchLocation) {
	from := len(c.queue)
	c.descend(t, at)
	slices.SortFunc(c.queue[from:], func(x, y candidate) int {
		return x.in.files[x.name].place - y.in.files[y.name].place
	})
}

// descend adds the images at the top of a tree, and then those in each of its directories.
func (c *collector) descend(t *tree, at searchLocation) {
	if err := t.checkSearchable(); err != nil {
		if at.strict || !errors.Is(err, errExported) {
			c.all.recordUnloadable(at.name, err)
		}
		return
	}
	at.zarf = at.zarf || t.files[zarfPackage] != nil
	if err := t.unpackMirror(c.slots); err != nil {
		c.all.recordUnloadable(at.name, err)
		return
	}
	at.beside = c.addKnownFormats(t, at) || at.beside
	here, dirs := t.split()
	in := &dirListing{at: at, files: here}
	for name, f := range here {
		if !f.used && at.mayHold(name, f) {
			c.queue = append(c.queue, candidate{in, name})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		if at.depth < foldersMax {
			c.descend(t.withFiles(dirs[name]), at.child(name))
		}
	}
}

// addKnownFormats adds the images of each known format in a tree, and reports whether there are any. No format hides
// another. Each one removes the files from the tree that must not be searched again.
func (c *collector) addKnownFormats(t *tree, at searchLocation) (some bool) {
	for _, read := range []func() (*contents, error){
		t.readSyncDirs, func() (*contents, error) { return t.readImageLists(at.zarf) }, t.readRegistry,
		t.readQuay, t.readMirrorV1,
	} {
		found, err := read()
		if err != nil {
			c.recordFormatError(t, at, err)
		}
		if found != nil && found.count() > 0 {
			c.merge(found, at)
			some = true
		}
	}
	return some
}

// errExported is returned for the output of docker export.
var errExported = errors.New("this is the file system of a container, as docker export writes it, and not an image: " +
	"use docker save instead")

// checkSearchable returns an error if a tree must not be searched.
func (t *tree) checkSearchable() error {
	if t.files["etc/passwd"] != nil || t.files["etc/os-release"] != nil {
		if len(t.registryData()) == 0 && !t.hasBlobs() {
			return errExported
		}
	}
	part := t.files[firstPart]
	if part == nil {
		return nil
	}
	if _, onDisk := part.from.(*directory); onDisk {
		return errors.New("this is a bundle: load it separately")
	}
	return errors.New("this is a bundle in an archive: unpack the archive, and load the directory of the bundle")
}

// split returns the files at the top of a tree, and the files of each directory.
func (t *tree) split() (here map[string]*file, dirs map[string]map[string]*file) {
	here = map[string]*file{}
	dirs = map[string]map[string]*file{}
	for name, f := range t.files {
		dir, rest, deeper := strings.Cut(name, "/")
		if !deeper {
			here[name] = f
			continue
		}
		if dirs[dir] == nil {
			dirs[dir] = map[string]*file{}
		}
		dirs[dir][rest] = f
	}
	return here, dirs
}

// withFiles returns a tree that has other files, and shares the limits of t.
func (t *tree) withFiles(files map[string]*file) *tree {
	return &tree{files: files, treeState: t.treeState}
}

// drop removes the files whose names begin with one of the prefixes.
func (t *tree) drop(prefixes ...string) {
	maps.DeleteFunc(t.files, func(name string, _ *file) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// hasBlobs reports whether a file of the tree is named after a digest.
func (t *tree) hasBlobs() bool {
	for name := range t.files {
		if hashed(path.Base(name)) {
			return true
		}
	}
	return false
}

// SystemFile reports whether a relative path leads through a file or a directory that an operating system or a file
// server adds by itself. Such files are never contents.
func SystemFile(name string) bool {
	for part := range strings.SplitSeq(strings.ToLower(name), "/") {
		switch part {
		case ".ds_store", "__macosx", ".appledouble", ".apdisk", ".fseventsd", ".spotlight-v100", ".trashes", ".trash",
			".temporaryitems", ".documentrevisions-v100", ".volumeicon.icns", // macOS
			"system volume information", "$recycle.bin", "thumbs.db", "desktop.ini", // Windows
			"lost+found", "@eadir", "#recycle", ".snapshot", "pax_global_header":
			return true
		}
		if strings.HasPrefix(part, "._") || strings.HasPrefix(part, ".trash-") || strings.HasSuffix(part, "zone.identifier") {
			return true
		}
	}
	return false
}
