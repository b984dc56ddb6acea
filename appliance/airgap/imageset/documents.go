package imageset

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"github.com/klauspost/compress/flate"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/plain"
)

// shelfBytesMax limits the memory for the compressed documents of a filtered catalog.
const shelfBytesMax = 512 << 20

// packageDocuments keeps the documents of a filtered catalog by package, so that they can be sorted. "" has the
// documents of no package.
type packageDocuments map[string][]packedDocument

// A packedDocument is a compressed document of a catalog.
type packedDocument struct {
	documentID
	size   int    // before compression
	packed []byte // compressed JSON
}

// collectDocuments reads the catalog again, and keeps the documents of the filtered packages. It parses no other
// document.
func (c catalogIndex) collectDocuments(offers map[string]filteredPackage) (packageDocuments, error) {
	kept := packageDocuments{}
	size := 0
	rest := c.documentIDs
	var packed bytes.Buffer
	packer, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	_, err := olm.Split(c.walk, func(t olm.Text) error {
		if len(rest) == 0 {
			return fs.SkipAll
		}
		h := rest[0]
		rest = rest[1:]
		if !h.belongsTo(offers) {
			return nil
		}
		text, err := t.JSON()
		if err != nil {
			return err
		}
		packed.Reset()
		packer.Reset(&packed)
		_, err = packer.Write(text)
		if err = errors.Join(err, packer.Close()); err != nil {
			return err
		}
		if size += packed.Len(); size > shelfBytesMax {
			return plain.Limitf("the compressed packages are over the limit of %s: name fewer packages, or take the whole "+
				"catalog with full: true", plain.Bytes(shelfBytesMax))
		}
		kept[h.owner] = append(kept[h.owner], packedDocument{h, len(text), bytes.Clone(packed.Bytes())})
		return nil
	})
	return kept, err
}

func (d documentID) belongsTo(offers map[string]filteredPackage) bool {
	o, offered := offers[d.owner]
	switch d.schema {
	case "":
		return false
	case olm.SchemaBundle:
		return o.bundles[d.name]
	case olm.SchemaChannel:
		return o.channels[d.name] != nil
	}
	return offered || d.owner == ""
}

func (d packedDocument) text() ([]byte, error) {
	text := make([]byte, d.size)
	_, err := io.ReadFull(flate.NewReader(bytes.NewReader(d.packed)), text)
	return text, err
}
