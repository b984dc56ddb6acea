package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/layer"
)

// archiveDigest is the annotation in which ORAS has the digest of a packed directory before compression.
const archiveDigest = "io.deis.oras.content.digest"

// packedDirectory returns the directory of which a layer is the archive, or "". The top directory is ".".
func packedDirectory(l ocispec.Descriptor) string {
	title := fileset.Title(l)
	if dir := path.Clean(title); fileset.Packed(l) && title != "" && fs.ValidPath(dir) {
		return dir
	}
	return ""
}

// within reports whether name is the directory dir, or lies below it. Both must be clean.
func within(dir, name string) bool {
	return fs.ValidPath(name) && (dir == "." || name == dir || strings.HasPrefix(name, dir+"/"))
}

// unpack writes the files of a packed directory that at selects into a target, and adds them to the report. New files
// get the archive's permissions, but their owner can always read and write them. Symbolic links become copies, and
// empty directories are left out.
func (d Downloader) unpack(ctx context.Context, at fileset.Address, l ocispec.Descriptor, to target, r *Report) error {
	packed := packedDirectory(l)
	name, _ := fileset.Clean(packed) // "" for the top directory
	if name != "" && at.Name != "" && !within(name, at.Name) && !within(at.Name, name) {
		return nil
	}
	archive := Image{
		From: d.From, Name: "/" + at.Image(), Layers: []ocispec.Descriptor{l}, Progress: d.Progress, packed: packed,
	}
	all, err := archive.Extract(ctx, []string{"/"})
	if err != nil {
		return fmt.Errorf("unpack the directory %s: %w", packed, err)
	}
	defer all.Close()
	var chosen Selection
	for _, f := range all.files {
		if f.name = nameAt(at, f.name); f.name != "" {
			chosen.files = append(chosen.files, f)
		}
	}
	for _, s := range all.Skipped {
		if nameAt(at, s.Name) != "" {
			r.Skipped = append(r.Skipped, s)
		}
	}
	r.Notes = append(r.Notes, all.Notes...)
	return chosen.save(ctx, to, r)
}

// checkArchive compares the saved archive of a directory with the digest that its layer declares, if there is one.
func checkArchive(l ocispec.Descriptor, file string) error {
	want := digest.Digest(l.Annotations[archiveDigest])
	if want.Validate() != nil {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := layer.Decompress(f)
	if err != nil {
		return err
	}
	defer content.Close()
	check := want.Verifier()
	if _, err = io.Copy(check, content); err == nil && !check.Verified() {
		err = errors.New("the archive does not match its annotation " + archiveDigest + "; push the directory again")
	}
	return err
}
