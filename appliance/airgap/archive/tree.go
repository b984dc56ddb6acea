package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// documentBytesMax is the size of the largest file that is read as a whole. Registries accept no larger manifests.
	documentBytesMax = 4 << 20
	// listBytesMax is the size of the largest file that lists all images of an archive.
	listBytesMax = 64 << 20
	// othersMax is how many files with unknown names are remembered. Layers of a docker-archive may have such names.
	othersMax = 100_000
	// keptBytesMax is how much memory the names of files, and the JSON of a compressed archive, may take. The names in
	// the data of a registry with a million files take about a quarter of it.
	keptBytesMax = 1 << 30
	// fileBytes is about how much memory a file takes in addition to its name.
	fileBytes = 160
	// prefixBytes is about how much memory a digestPrefix takes in a map.
	prefixBytes = 24
)

// A fileSource has files: a directory or an archive.
type fileSource interface {
	open(f *file) (io.ReadCloser, error)
	// sections returns where the bytes of a file are on the disk. It returns nil for a compressed archive.
	sections(f *file) []bundle.Section
	// outer returns the limits for the archives among its files.
	outer() nesting
}

// A file is in a directory or in an archive.
type file struct {
	name     string
	size     int64
	mtime    int64 // in seconds since 1970
	place    int   // its position in the order in which files are read fastest
	offset   int64 // in the archive; in a compressed archive, the number of the file
	from     fileSource
	read     bool           // whether the tree has read it as a document
	used     bool           // whether it belongs to an image, or was opened as an archive
	linked   bool           // whether it is a link on the disk that leads to a directory, or nowhere
	detected fileType       // the result of [file.detectType]; 0 until it is known
	cached   *cachedContent // only for files in a compressed archive, and for links of a registry
}

// cachedContent holds the data that is remembered about a file, because reading the file again would be slow.
type cachedContent struct {
	text   []byte // the content, if the file is small
	packed compressedLayer
}

// A tree has files by their names. Names have slashes, but none at the beginning.
type tree struct {
	files map[string]*file
	*treeState
}

// A treeState holds the state that the directories of one tree share.
type treeState struct {
	links  map[string]string         // from a name to the name that it links to; empty after resolve
	places *int                      // how many files were read so far, including those of other trees
	others int                       // how many files have unknown names
	taken  int                       // how much memory names and kept files take, in bytes
	room   int                       // the limit for taken
	again  int64                     // how many bytes of documents were read more than once
	layers map[*file]compressedLayer // the layers that were read
	had    map[digestPrefix]bool     // the blobs that a registry has linked into a repository
}

// A digestPrefix is the beginning of a digest. It takes less memory than the digest.
type digestPrefix uint64

// prefixOf returns the prefix of a digest without its algorithm.
func prefixOf(encoded string) digestPrefix {
	n, _ := strconv.ParseUint(encoded[:min(len(encoded), 16)], 16, 64) // 0 for an invalid digest
	return digestPrefix(n)
}

func newTree(places *int) *tree {
	return &tree{files: map[string]*file{}, treeState: &treeState{
		links: map[string]string{}, layers: map[*file]compressedLayer{}, had: map[digestPrefix]bool{},
		places: places, room: keptBytesMax,
	}}
}

// add adds a file, unless its name shows that it is useless.
func (t *tree) add(f *file) error {
	if strings.Contains(f.name, registryLayers) && path.Base(f.name) == "link" {
		t.had[prefixOf(path.Base(path.Dir(f.name)))] = true
		return t.chargeMemory(prefixBytes, f.name)
	}
	use := roleOf(f.name)
	if use == unknown {
		t.others++
	}
	if use == useless || t.others > othersMax && use == unknown && !archiveName(f.name) {
		return nil
	}
	f.place = *t.places
	*t.places++
	t.files[f.name] = f
	return t.chargeMemory(len(f.name)+fileBytes, f.name)
}

// link records that a name links to another one.
func (t *tree) link(name, to string) error {
	if t.others++; t.others > othersMax || SystemFile(name) {
		return nil
	}
	t.links[name] = to
	return t.chargeMemory(len(name)+len(to)+fileBytes, name)
}

// chargeMemory accounts for the memory that the named file needs. It returns an error if the total exceeds room.
func (t *tree) chargeMemory(bytes int, name string) error {
	if t.taken += bytes; t.taken > t.room {
		return plain.Limitf("the names and manifests of %d files, up to %.100q, are over the limit of %d MiB: "+
			"unpack the archive, or load the directories one by one", len(t.files), name, t.room>>20)
	}
	return nil
}

// A fileRole classifies a file by its name, as needed for images or not.
type fileRole int

const (
	unknown fileRole = iota
	useful
	useless
)

// roleOf distinguishes files that an image may need from others. For example, a registry has several links for each
// layer.
func roleOf(name string) fileRole {
	if SystemFile(name) {
		return useless
	}
	dir, base := path.Split(name)
	if strings.Contains(dir, registryManifests) {
		if base == "link" && (strings.HasSuffix(dir, "/current/") || strings.Contains(dir, registryManifests+"revisions/")) {
			return useful
		}
		return useless
	}
	if strings.Contains(dir, registryLayers) || strings.Contains(dir, "/_uploads/") {
		return useless
	}
	switch base {
	case layoutIndex, haulerIndex, dockerList, syncedVersion:
		return useful
	case "data":
		base = path.Base(dir)
	}
	if hashed(base) || mirrorDocument(name) || strings.Contains(name, mirrorHistory) ||
		strings.Contains(name, mirrorFilters) {
		return useful
	}
	return unknown
}

// hashed reports whether the name of a file begins with a digest.
func hashed(base string) bool {
	base = strings.TrimPrefix(base, "sha256:")
	return len(base) >= 64 && strings.Trim(base[:64], "0123456789abcdef") == ""
}

// normalize resolves the links of a tree, enters its only directory, and returns the tree.
func (t *tree) normalize() *tree {
	t.resolve()
	t.stripTopDir()
	return t
}

// resolve replaces links by the files that they lead to.
func (t *tree) resolve() {
	for name, to := range t.links {
		for range 8 {
			if f, is := t.files[to]; is {
				t.files[name] = f
				break
			}
			to = t.links[to]
		}
	}
	clear(t.links)
}

// stripTopDir strips a directory from all names if it contains all files and has a list of images. This happens if the
// user has archived the directory instead of its contents.
func (t *tree) stripTopDir() {
	for name := range t.files {
		dir, base := path.Split(name)
		if dir == "" || base != layoutIndex && base != dockerList || t.files[dir+syncedVersion] != nil || !t.allWithin(dir) {
			continue // the directories of skopeo sync have the names of the images
		}
		inside := make(map[string]*file, len(t.files))
		for name, f := range t.files {
			inside[strings.TrimPrefix(name, dir)] = f
		}
		t.files = inside
		return
	}
}

// allWithin reports whether all files are in a directory.
func (t *tree) allWithin(dir string) bool {
	for name := range t.files {
		if !strings.HasPrefix(name, dir) {
			return false
		}
	}
	return true
}

// read returns the content of a small file. It returns [fs.ErrNotExist] if there is no such file.
func (t *tree) read(name string) ([]byte, error) {
	f, is := t.files[name]
	if !is {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return t.readDocument(f, documentMax(name))
}

// documentMax returns the largest size at which a file is read as a whole.
func documentMax(name string) int64 {
	switch path.Base(name) {
	case layoutIndex, haulerIndex, dockerList:
		return listBytesMax
	}
	return documentBytesMax
}

// readAll returns the content of a file that has at most sizeMax bytes.
func (f *file) readAll(sizeMax int64) ([]byte, error) {
	if f.cached != nil && f.cached.text != nil {
		return f.cached.text, nil
	}
	if f.cached != nil || f.size > sizeMax {
		return nil, fmt.Errorf("%s is not a manifest: %w", f.name, fs.ErrNotExist)
	}
	r, err := f.open()
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, sizeMax))
	return text, errors.Join(err, r.Close())
}

// open opens the file.
func (f *file) open() (io.ReadCloser, error) { return f.from.open(f) }
