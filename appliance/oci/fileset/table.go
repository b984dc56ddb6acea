package fileset

import (
	"errors"
	"hash/crc32"
	"slices"
	"sort"
	"strings"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// ErrChanged is returned if a payload differs from the one from which a [Table] was made.
var ErrChanged = errors.New("the manifest has changed since it was verified")

// A Table has the positions of the files in a manifest, in the order of their names. Its methods need the payload, and
// verify the bytes that they read. They find the same files as [Of]. A Table is immutable.
type Table struct {
	rows    []row
	created time.Time // of the manifest
}

// A row locates the descriptor of one file.
type row struct{ offset, size, crc uint32 }

const rowBytes = 12

// NewTable returns the table of a verified manifest.
func NewTable(m manifest.Skimmed) Table {
	type namedRow struct {
		name string
		row
	}
	var all []namedRow
	for offset, l := range m.Layers() {
		if name := RawName(l); name != "" {
			all = append(all, namedRow{name, row{uint32(offset), uint32(len(l)), checksum(l)}})
		}
	}
	slices.SortStableFunc(all, func(a, b namedRow) int { return strings.Compare(a.name, b.name) })
	t := Table{rows: make([]row, len(all))}
	for i, n := range all {
		t.rows[i] = n.row
	}
	t.created, _ = time.Parse(time.RFC3339, m.Annotations().Get(ocispec.AnnotationCreated)) // zero if it is no time
	return t
}

// RawName is [Name] for a layer that is not decoded.
func RawName(l manifest.RawLayer) string {
	said := l.Annotations()
	title := said.Get(ocispec.AnnotationTitle)
	if title == "" {
		title = said.Get(modelPath)
	}
	name, _ := Clean(title)
	return name
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Bytes returns the memory that t takes.
func (t Table) Bytes() int { return len(t.rows) * rowBytes }

// Find returns a set with the file of this name, or an empty set.
func (t Table) Find(payload []byte, name string) (Set, error) {
	r := reader{Table: t, payload: payload}
	for i := r.search(name); i < len(t.rows) && r.err == nil; i++ {
		f, valid := r.file(i)
		if f.Name != name {
			break
		}
		if valid {
			return Set{f}, nil
		}
	}
	return nil, r.err
}

// Below is like [Set.Below]. Unless deep is true, it returns only the first file of each subdirectory.
func (t Table) Below(payload []byte, dir string, deep bool) (Set, error) {
	r := reader{Table: t, payload: payload}
	prefix := strings.TrimPrefix(dir+"/", "/")
	var files Set
	for i := r.search(prefix); i < len(t.rows) && r.err == nil; {
		f, valid := r.file(i)
		rest, within := strings.CutPrefix(f.Name, prefix)
		if !within {
			break
		}
		i++
		if !valid {
			continue
		}
		files = append(files, f)
		if sub, _, deeper := strings.Cut(rest, "/"); deeper && !deep {
			i = r.search(after(prefix + sub))
		}
	}
	return Join(files), r.err
}

// A reader reads the rows of a table from a payload. If err is set, its results have no meaning.
type reader struct {
	Table
	payload []byte
	err     error
}

// search returns the first row whose name is not lower than name.
func (r *reader) search(name string) int {
	return sort.Search(len(r.rows), func(i int) bool { return RawName(r.layer(i)) >= name })
}

func (r *reader) layer(i int) manifest.RawLayer {
	at := r.rows[i]
	end := int(at.offset + at.size)
	if end > len(r.payload) || checksum(r.payload[at.offset:end]) != at.crc {
		r.err = ErrChanged
		return nil
	}
	return r.payload[at.offset:end]
}

func (r *reader) file(i int) (f File, valid bool) {
	l := r.layer(i)
	d, valid := l.Decode()
	said := l.Annotations()
	f = File{Name: RawName(l), Digest: d.Digest, Size: d.Size, Created: r.created, Packed: said.Get(unpack) == "true"}
	if own := said.Get(ocispec.AnnotationCreated); own != "" {
		f.Created, _ = time.Parse(time.RFC3339, own) // zero if it is no time
	}
	return f, valid
}
