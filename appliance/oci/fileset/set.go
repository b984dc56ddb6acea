package fileset

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/text/unicode/norm"

	"skerry.dev/skerry/appliance/oci/manifest"
)

const (
	nameBytesMax = 1000
	// modelPath is the annotation with the name of a file in the format ModelPack.
	modelPath = "org.cncf.model.filepath"
	// unpack is the annotation with which ORAS marks the archive of a directory.
	unpack = "io.deis.oras.content.unpack"
)

// NameRule says which names [Clean] accepts.
const NameRule = "a name must be a relative path in UTF-8 of at most 1000 bytes, without control characters, " +
	"and without . or .. as an element"

// PartsMax is how many manifests below an index are searched for files.
const PartsMax = 100

// A File is a layer with a valid name.
type File struct {
	Name    string // in the Unicode form NFC
	Digest  digest.Digest
	Size    int64
	Created time.Time // zero if neither the layer nor its manifest has a time
	Packed  bool      // the layer is the archive of a directory with this name
}

// A Set has files in the order of their names, and each name once.
type Set []File

// Clean returns name in the Unicode form NFC, because macOS writes ü in another form than browsers do. It returns false
// if name breaks [NameRule].
func Clean(name string) (string, bool) {
	if name == "." || !fs.ValidPath(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return "", false
	}
	if name = norm.NFC.String(name); len(name) > nameBytesMax {
		return "", false
	}
	return name, true
}

// Title returns the name of a layer as it was pushed, or "".
func Title(layer ocispec.Descriptor) string {
	return cmp.Or(layer.Annotations[ocispec.AnnotationTitle], layer.Annotations[modelPath])
}

// Name returns the name under which a layer is served, or "" if the layer is no file.
func Name(layer ocispec.Descriptor) string {
	name, _ := Clean(Title(layer))
	return name
}

// Packed reports whether a layer is the archive of a directory, which ORAS unpacks.
func Packed(layer ocispec.Descriptor) bool { return layer.Annotations[unpack] == "true" }

// Of returns the files of m, and the titles that are no valid names. Of two layers with one name, the first one counts.
func Of(m manifest.Manifest) (files Set, refused []string) {
	for _, l := range slices.Concat(m.Layers, m.Blobs) {
		name := Name(l)
		if name == "" {
			if title := Title(l); title != "" {
				refused = append(refused, title)
			}
			continue
		}
		said := cmp.Or(l.Annotations[ocispec.AnnotationCreated], m.Annotations[ocispec.AnnotationCreated])
		created, _ := time.Parse(time.RFC3339, said) // zero if it is no time
		files = append(files, File{Name: name, Digest: l.Digest, Size: l.Size, Created: created, Packed: Packed(l)})
	}
	return Join(files), refused
}

// Join returns the files of all lists. Of two files with one name, the first one counts.
func Join(lists ...Set) Set {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b File) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b File) bool { return a.Name == b.Name })
}

// Find returns the file with this name.
func (s Set) Find(name string) (File, bool) {
	if at, found := s.search(name); found {
		return s[at], true
	}
	return File{}, false
}

// Below returns the files in a directory and in its subdirectories, with their whole names. "" is the top directory.
func (s Set) Below(dir string) Set {
	if dir == "" {
		return s
	}
	from, _ := s.search(dir + "/")
	to, _ := s.search(after(dir))
	return s[from:to]
}

func (s Set) search(name string) (int, bool) {
	return slices.BinarySearchFunc(s, name, func(f File, name string) int { return strings.Compare(f.Name, name) })
}

// In returns the name of f within dir, which must be one of its directories, or "".
func (f File) In(dir string) string {
	if dir == "" {
		return f.Name
	}
	return f.Name[len(dir)+1:]
}
