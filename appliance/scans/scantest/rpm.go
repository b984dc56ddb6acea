package scantest

import (
	"encoding/binary"
	"path"
	"slices"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// RPM returns the header of a package for x86_64, with the release 1 and one file.
func RPM(name, version, vendor, file string) []byte {
	const number, text, texts = 4, 6, 8 // types
	var entries, data []byte
	add := func(tag, kind int, value string) {
		entries = append(entries, numbers(binary.BigEndian, tag, kind, len(data), 1)...)
		data = append(data, value+"\x00"...)
	}
	dir, base := path.Split(file)
	add(1116, number, "\x00\x00\x00")
	add(1117, texts, base)
	add(1118, texts, dir)
	add(1000, text, name)
	add(1001, text, version)
	add(1002, text, "1")
	add(1011, text, vendor)
	add(1022, text, "x86_64")
	add(1044, text, name+"-"+version+"-1.src.rpm")
	return slices.Concat(numbers(binary.BigEndian, len(entries)/16, len(data)), entries, data)
}

// RPMs returns a database in the format NDB, with at most 254 headers.
func RPMs(headers ...[]byte) ocitest.File {
	const pageSize, blockSize = 4096, 16
	block := func(magic string, values ...int) []byte {
		return append([]byte(magic), numbers(binary.LittleEndian, values...)...)
	}
	slots := block("RpmP", 0, 0, 1, 0, 0, 0, 0)
	var blobs []byte
	for i, header := range headers {
		slots = append(slots, block("Slot", i+1, (pageSize+len(blobs))/blockSize, 0)...)
		padding := make([]byte, blockSize-len(header)%blockSize)
		blobs = slices.Concat(blobs, block("BlbS", i+1, 0, len(header)), header, padding)
	}
	for len(slots) < pageSize {
		slots = append(slots, block("Slot", 0, 0, 0)...)
	}
	return ocitest.Text("var/lib/rpm/Packages.db", string(slots)+string(blobs))
}

func numbers(order binary.AppendByteOrder, values ...int) (b []byte) {
	for _, v := range values {
		b = order.AppendUint32(b, uint32(v))
	}
	return b
}
