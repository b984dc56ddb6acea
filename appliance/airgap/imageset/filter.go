package imageset

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/olm"
)

// An Extender makes images from other images, as [bundle.Registries] does.
type Extender interface {
	Manifest(ctx context.Context, image string) (ocispec.Descriptor, []byte, error)
	Extend(ctx context.Context, image string, e bundle.Extension) (bundle.Made, error)
}

// filtered returns the extension that makes a catalog image serve only the filtered packages. Its bytes depend only on
// the kept documents, not on their order, their files or the time.
func (c catalogIndex) filtered(offers map[string]filteredPackage) (bundle.Extension, error) {
	documents, err := c.collectDocuments(offers)
	if err != nil {
		return bundle.Extension{}, err
	}
	// The old files are hidden twice. Some tools know no opaque directories, and oc image extract reads nothing outside
	// the directory that it extracts.
	hide, show := newLayerWriter(), newLayerWriter()
	hide.file(".wh.configs")
	show.directory("configs")
	show.file("configs/.wh..wh..opq")
	plainName := regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		text, err := offers[name].write(documents[name])
		delete(documents, name)
		if err != nil {
			return bundle.Extension{}, fmt.Errorf("package %s: %w", name, err)
		}
		if !plainName.MatchString(name) {
			name = "_" + digest.FromString(name).Encoded()
		}
		show.directory("configs/" + name)
		show.file("configs/"+name+"/catalog.json", text...)
	}
	// The command of the vendor names a cache of the whole catalog, and opm refuses a cache that does not fit.
	e := bundle.Extension{Command: []string{"serve", "/configs"}, Comment: "catalog filtered by skerry bundle create"}
	e.Layers = []bundle.Layer{hide.finish(), show.finish()}
	return e, errors.Join(hide.err, show.err)
}

// write returns the documents of a package that belong to the filtered package, one on each line.
func (f filteredPackage) write(all []packedDocument) ([][]byte, error) {
	var lines [][]byte
	order := []string{olm.SchemaBundle, olm.SchemaChannel, olm.SchemaPackage} // from last to first; other schemas follow
	slices.SortStableFunc(all, func(a, b packedDocument) int {
		return cmp.Or(slices.Index(order, b.schema)-slices.Index(order, a.schema), cmp.Compare(a.schema, b.schema),
			cmp.Compare(a.name, b.name))
	})
	for _, d := range all {
		text, err := d.text()
		if err == nil && d.schema != olm.SchemaBundle {
			text, err = f.edit(d, text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", d.schema, d.name, err)
		}
		if text != nil {
			lines = append(lines, text, []byte("\n"))
		}
	}
	return lines, nil
}

// A catalogEntry is an entry of an olm.channel or of an olm.deprecations.
type catalogEntry struct {
	Name      string
	Reference struct{ Schema, Name string }
}

// edit removes from a document what the filtered package lacks. It returns nil if nothing remains.
func (f filteredPackage) edit(d packedDocument, text []byte) (_ []byte, err error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	switch d.schema {
	case olm.SchemaPackage:
		fields["defaultChannel"], err = json.Marshal(f.defaultChannel)
	case olm.SchemaChannel:
		left := maps.Clone(f.channels[d.name]) // an entry may be repeated
		fields["entries"], err = keepEntries(fields["entries"], func(e catalogEntry) bool {
			defer delete(left, e.Name)
			return left[e.Name]
		})
	case olm.SchemaDeprecations:
		fields["entries"], err = keepEntries(fields["entries"], func(e catalogEntry) bool {
			r := e.Reference
			return r.Schema == olm.SchemaPackage || r.Schema == olm.SchemaChannel && f.channels[r.Name] != nil ||
				r.Schema == olm.SchemaBundle && f.bundles[r.Name]
		})
	}
	if entries, has := fields["entries"]; err != nil || has && entries == nil {
		return nil, err
	}
	return json.Marshal(fields)
}

// keepEntries filters a list of JSON. It returns nil if no entry remains.
func keepEntries(list json.RawMessage, keep func(catalogEntry) bool) (json.RawMessage, error) {
	var all, kept []json.RawMessage
	if len(list) == 0 {
		return nil, nil
	}
	if err := json.Unmarshal(list, &all); err != nil {
		return nil, err
	}
	for _, text := range all {
		var e catalogEntry
		if err := json.Unmarshal(text, &e); err != nil {
			return nil, err
		}
		if keep(e) {
			kept = append(kept, text)
		}
	}
	if len(kept) == 0 {
		return nil, nil
	}
	return json.Marshal(kept)
}

// A layerWriter builds a layer. Its files belong to root, and every user may read them.
type layerWriter struct {
	content chunkBuffer
	packed  *gzip.Writer
	diff    digest.Digester
	archive *tar.Writer
	err     error
}

// chunkBuffer collects bytes. Unlike a buffer, it never doubles its memory.
type chunkBuffer [][]byte

// Write implements [io.Writer].
func (all *chunkBuffer) Write(p []byte) (int, error) {
	*all = append(*all, bytes.Clone(p))
	return len(p), nil
}

func newLayerWriter() *layerWriter {
	l := &layerWriter{diff: digest.SHA256.Digester()}
	l.packed = gzip.NewWriter(&l.content)
	l.archive = tar.NewWriter(io.MultiWriter(l.packed, l.diff.Hash()))
	return l
}

func (l *layerWriter) directory(name string) {
	head := &tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o755, ModTime: time.Unix(0, 0)}
	l.err = errors.Join(l.err, l.archive.WriteHeader(head))
}

func (l *layerWriter) file(name string, content ...[]byte) {
	head := &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, ModTime: time.Unix(0, 0)}
	for _, piece := range content {
		head.Size += int64(len(piece))
	}
	l.err = errors.Join(l.err, l.archive.WriteHeader(head))
	for _, piece := range content {
		_, err := l.archive.Write(piece)
		l.err = errors.Join(l.err, err)
	}
}

func (l *layerWriter) finish() bundle.Layer {
	l.err = errors.Join(l.err, l.archive.Close(), l.packed.Close())
	return bundle.Layer{Content: slices.Concat(l.content...), DiffID: l.diff.Digest()}
}
