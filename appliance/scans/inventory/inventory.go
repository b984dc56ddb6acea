// Package inventory lists the packages in a layer, and merges the lists of an image. It needs no database, and never
// writes a file under a name from a layer.
//
// Change [scan.ReaderVersion] if stored inventories would miss packages. All layers are then read again, and a cache
// loses the inventories of evicted layers.
package inventory

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/gzip"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore/durable"
)

// An Inventory is what one layer says about packages. Its paths have no leading slash.
type Inventory struct {
	Gap    *scan.Gap  // why the layer was not read to its end
	Files  []File     // sorted by path
	Mask   layer.Mask // the files of lower layers that are hidden; nil if 1.2 has stored the inventory
	Build  Build
	Weight int // an upper estimate of its bytes in memory

	// Removed has the paths that whiteouts, links and programs hide, with all below them; "" is the root. Version 1.2
	// has it instead of Mask, and needs it after a rollback.
	Removed []string
}

// A Build says from which repositories Red Hat has built a layer.
type Build struct {
	ContentSets string // separated by spaces
	NVR, Arch   string
}

// A File is what one file says.
type File struct {
	Path     string
	Kind     Kind
	Packages []Package
	Facts    Facts
	Gap      *scan.Gap
	Owned    bool   // by a package of the operating system in the same layer
	Vendor   string // of that package
}

// A Kind is a kind of file. The kinds of languages have Trivy's names.
type Kind string

// These are the kinds of files that have packages.
const (
	Dpkg    Kind = "dpkg"
	Apk     Kind = "apk"
	RPM     Kind = "rpm"
	Go      Kind = "gobinary"
	Rust    Kind = "rustbinary"
	Node    Kind = "node-pkg"
	Python  Kind = "python-pkg"
	Ruby    Kind = "gemspec"
	Jar     Kind = "jar"
	Program Kind = "executable" // without package data
)

// System reports whether the file lists packages of the operating system.
func (k Kind) System() bool { return k == Dpkg || k == Apk || k == RPM }

// A Package is an installed package. Versions include the epoch and the release.
type Package struct {
	Name, Version         string
	Source, SourceVersion string
	Arch, Module          string // of an RPM
	Vendor                string // "" if nothing speaks against the distribution
	Inner                 string // the path of a jar inside the file
	Probable              bool   // known only by the name of its file
	Unassessed            string // why it cannot be matched; Name is then that of the file
}

// ErrDamaged is returned for a file that is no complete inventory.
var ErrDamaged = errors.New("the inventory is damaged")

// Save writes the inventory to a file.
func (v *Inventory) Save(file string) error {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(gob.NewEncoder(z).Encode(v), z.Close()); err != nil {
		return err
	}
	return durable.WriteShared(file, b.Bytes(), func(*os.File) error { return nil })
}

// Load reads a file of [Inventory.Save].
func Load(file string) (*Inventory, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var v Inventory
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err == nil {
		b, err = io.ReadAll(z) // compares the checksum
	}
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(b)).Decode(&v)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return &v, nil
}
