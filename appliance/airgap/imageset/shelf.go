package imageset

import (
	"bytes"
	"compress/flate"
	"errors"
	"io"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// shelfBytesMax limits the memory for the compressed documents of a catalog.
const shelfBytesMax = 512 << 20

// A shelf keeps the documents of a catalog until it is known which are selected. A second reading would download the
// image again. The documents are compressed, because older catalogs have more than a gigabyte.
type shelf struct {
	only     map[string]bool      // the packages to keep; nil means all
	packages map[string][]shelved // "" has the documents of no package
	size     int
	packer   *flate.Writer
}

// A shelved is a document on a shelf.
type shelved struct {
	schema, name string
	packed       []byte // JSON
}

func newShelf(only map[string]bool) *shelf {
	packer, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return &shelf{only: only, packages: map[string][]shelved{}, packer: packer}
}

// wants reports whether the shelf keeps a document. A nil shelf keeps none.
func (s *shelf) wants(d document) bool {
	return s != nil && d.Schema != "" && (s.only == nil || s.only[d.owner()] || d.owner() == "")
}

// yamlAsJSON converts a document by the rules of Kubernetes, which are also those of opm.
func yamlAsJSON(text []byte) ([]byte, error) { return yaml.YAMLToJSON(text) }

// put adds a document, given as JSON.
func (s *shelf) put(d document, text []byte) error {
	var packed bytes.Buffer
	s.packer.Reset(&packed)
	_, err := s.packer.Write(text)
	if err = errors.Join(err, s.packer.Close()); err != nil {
		return err
	}
	if s.size += packed.Len() + len(d.Schema); s.size > shelfBytesMax {
		return plain.Limitf("the compressed packages are over the limit of %s: name fewer packages, or take the whole "+
			"catalog with full: true", plain.Bytes(shelfBytesMax))
	}
	s.packages[d.owner()] = append(s.packages[d.owner()], shelved{d.Schema, d.Name, bytes.Clone(packed.Bytes())})
	return nil
}

func (d shelved) text() ([]byte, error) {
	return io.ReadAll(flate.NewReader(bytes.NewReader(d.packed)))
}
