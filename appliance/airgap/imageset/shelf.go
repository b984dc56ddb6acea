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

// A shelf keeps the documents of a filtered catalog by package, so that they can be sorted. "" has the documents of no
// package.
type shelf map[string][]shelved

// A shelved is a document on a shelf.
type shelved struct {
	heading
	size   int    // before compression
	packed []byte // compressed JSON
}

// shelve reads the catalog again, and keeps the documents of the offers. It parses no other document.
func (r reading) shelve(offers map[string]offer) (shelf, error) {
	kept := shelf{}
	size := 0
	rest := r.headings
	var packed bytes.Buffer
	packer, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	_, err := olm.Split(r.walk, func(t olm.Text) error {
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
		kept[h.owner] = append(kept[h.owner], shelved{h, len(text), bytes.Clone(packed.Bytes())})
		return nil
	})
	return kept, err
}

func (h heading) belongsTo(offers map[string]offer) bool {
	o, offered := offers[h.owner]
	switch h.schema {
	case "":
		return false
	case olm.SchemaBundle:
		return o.bundles[h.name]
	case olm.SchemaChannel:
		return o.channels[h.name] != nil
	}
	return offered || h.owner == ""
}

func (d shelved) text() ([]byte, error) {
	text := make([]byte, d.size)
	_, err := io.ReadFull(flate.NewReader(bytes.NewReader(d.packed)), text)
	return text, err
}
