package files

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// A listing has what the manifests of a tag say about the files at an address.
type listing struct {
	Report
	at     fileset.Address
	files  fileset.Set          // not yet sorted; may have files outside of the address
	packed []ocispec.Descriptor // directories
}

// list reads the manifests of a tag, in the same way as /files/ does.
func (d Downloader) list(ctx context.Context, at fileset.Address) (listing, error) {
	l := listing{at: at}
	top, payload, err := d.From.Manifest(ctx, "/"+at.Image())
	if remote.Missing(err) {
		return l, fmt.Errorf("%s does not exist; skerry ls lists the repositories and their tags", at.Image())
	}
	if err != nil {
		return l, err
	}
	l.Digest = top.Digest
	queue := l.add(payload)
	if _, oneFile := l.files.Find(at.Name); !oneFile && fileset.IsPart(manifest.Skim(payload)) {
		return l, fmt.Errorf("%s: %w", at.Image(), fileset.ErrOnlyPart)
	}
	for i := 0; i < len(queue); i++ {
		if i == fileset.PartsMax {
			l.Skipped = append(l.Skipped, Skip{at.Repository + "@" + queue[i].digest.String(), fileset.ErrTooManyParts.Error()})
			break
		}
		_, payload, err := d.From.Manifest(ctx, "/"+at.Repository+"@"+queue[i].digest.String())
		switch {
		case err == nil:
			queue = append(queue, l.add(payload)...)
		case !remote.Missing(err):
			return l, err
		case !queue[i].optional:
			return l, fileset.MissingPart(queue[i].digest)
		}
	}
	return l, nil
}

// A child is an entry of an index.
type child struct {
	digest   digest.Digest
	optional bool // a registry may have only some platforms of an image
}

// add adds the files of a manifest. For an index, it returns the entries that must be read.
func (l *listing) add(payload []byte) (children []child) {
	m := manifest.Stored(payload)
	m.Layers = slices.DeleteFunc(m.Layers, l.addPacked)
	files, refused := fileset.Of(m)
	l.files = append(l.files, files...)
	if l.at.Name == "" {
		for _, title := range refused {
			l.Skipped = append(l.Skipped, Skip{title, fileset.NameRule})
		}
	}
	for _, d := range m.Layers {
		if name := fileset.Name(d); name != fileset.Title(d) && nameAt(l.at, name) != "" {
			l.Notes = append(l.Notes, renamed(name))
		}
	}
	parts := fileset.PartsOf(m)
	for i, entry := range m.Manifests {
		if parts == nil || slices.Contains(partsAround(parts, l.at.Name), i) {
			children = append(children, child{entry.Digest, parts == nil})
		}
	}
	return children
}

// addPacked adds a layer if it is a packed directory, and reports whether it is. Of two with one name, the first one
// counts.
func (l *listing) addPacked(d ocispec.Descriptor) bool {
	dir := packedDirectory(d)
	if dir != "" && !slices.ContainsFunc(l.packed, func(p ocispec.Descriptor) bool { return packedDirectory(p) == dir }) {
		l.packed = append(l.packed, d)
	}
	return dir != ""
}

// partsAround returns the positions of the parts that can have name, a file below it, or one of its directories.
func partsAround(parts fileset.Parts, name string) (positions []int) {
	for i, end := parts.Below(name); i < end; i++ {
		positions = append(positions, i)
	}
	for ; name != "."; name = path.Dir(name) {
		positions = append(positions, parts.Holding(name))
	}
	return positions
}

// nameAt returns the name that a file gets in a download of at, or "" if the file is not a part of that.
func nameAt(at fileset.Address, name string) string {
	switch rest, below := strings.CutPrefix(name, at.Name+"/"); {
	case at.Name == "":
		return name
	case name == at.Name:
		return path.Base(name)
	case below:
		return rest
	}
	return ""
}
