// Package inventory lists the packages in a layer, and merges the lists of an image. It needs no database, and never
// writes a file under a name from a layer.
//
// Raise [scan.ReaderVersion] if stored inventories would miss packages. All layers are then read again. [Load] must
// still read the earlier inventories, because they are all that a cache has of an evicted layer.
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
	Mask   layer.Mask // the files of lower layers that are hidden; nil in an old inventory
	Build  Build
	Weight int // an upper estimate of its bytes in memory

	// Installs has the files that the package lists of this layer name, and that may be in another layer. It maps the
	// pathKey of a file to the name of its package.
	Installs map[uint64]string

	// Removed has the paths that whiteouts, links and programs hide, with all below them; "" is the root. Only version
	// Old inventories have it instead of Mask.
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
	Owner    string // the package of the operating system that has installed it; see [FindOwners]
	Owned    bool   // it has an owner; the first readers stored no name
	Vendor   string // of that package, if the same layer lists it

	Components []string // of Bitnami, or the packages of a composer.lock
}

// A Kind is a kind of file. The kinds of languages have Trivy's names.
type Kind string

// These are the kinds of files that have packages.
const (
	Dpkg     Kind = "dpkg"
	Apk      Kind = "apk"
	RPM      Kind = "rpm"
	Go       Kind = "gobinary"
	Rust     Kind = "rustbinary"
	Node     Kind = "node-pkg"
	Python   Kind = "python-pkg"
	Ruby     Kind = "gemspec"
	Jar      Kind = "jar"
	Cargo    Kind = "cargo"
	DotNet   Kind = "dotnet-core"
	Composer Kind = "composer-vendor"
	SBOM     Kind = "sbom"       // each of its packages has a kind of its own
	Program  Kind = "executable" // without package data
)

// An SBOM has the packages of [DotNet] and [Composer] with these kinds.
const (
	NuGet     Kind = "nuget"
	Packagist Kind = "composer"
)

// System reports whether the file lists packages of the operating system.
func (k Kind) System() bool { return k == Dpkg || k == Apk || k == RPM }

// A Package is an installed package. Versions include the epoch and the release.
type Package struct {
	Name, Version         string
	Source, SourceVersion string
	Arch, Module          string // of an RPM
	Vendor                string // "" if nothing speaks against the distribution
	Origin                Origin // of a package of dpkg or apk
	Inner                 string // the path of a jar inside the file
	Kind                  Kind   // in an SBOM
	Probable              bool   // a jar without pom.properties, so Name has no group
	Clues                 Clues  // of a probable jar
	Unassessed            string // why it cannot be matched; Name may then be that of the file
}

// UnreadableVersion is a reason why a package is unassessed.
const UnreadableVersion = "unreadable version"

// Clues help to find a probable jar in the database. Lists are separated by spaces.
type Clues struct {
	Aliases string // further names that the artifact may have, the most likely first
	Group   string // the group that the jar declares
	Origins string // its main Java packages and the names of its module, such as org.apache.catalina
	Unsure  bool   // nothing confirms its name, so it is unidentified unless the database has one of its names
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
