package rpm

import (
	"bytes"
	"encoding/binary"
)

// These are the tags of rpmtag.h.
const (
	tagName       = 1000
	tagVersion    = 1001
	tagRelease    = 1002
	tagEpoch      = 1003
	tagVendor     = 1011
	tagArch       = 1022
	tagSourceRPM  = 1044
	tagDirIndexes = 1116
	tagBaseNames  = 1117
	tagDirNames   = 1118
	tagModule     = 5096
)

// A header has the values of one package by their tags.
type header struct {
	values  map[uint32]headerValue
	damaged bool // a value that was asked for ends outside
}

type headerValue struct {
	data  []byte // to the end of the header
	count uint32
}

// parseHeader reads the number of entries, the size of the data, the entries, and the data. An entry has a tag, a type,
// an offset and a count.
func parseHeader(b []byte) (Package, error) {
	const entrySize = 16
	if len(b) < 8 {
		return Package{}, errDamaged
	}
	number := binary.BigEndian.Uint32
	start := 8 + entrySize*int64(number(b))
	end := start + int64(number(b[4:]))
	if end > int64(len(b)) {
		return Package{}, errDamaged
	}
	h := header{values: map[uint32]headerValue{}}
	for entry := b[8:start]; len(entry) > 0; entry = entry[entrySize:] {
		h.values[number(entry)] = headerValue{b[min(start+int64(number(entry[8:])), end):end], number(entry[12:])}
	}
	p := Package{
		Name: h.text(tagName), Version: h.text(tagVersion), Release: h.text(tagRelease), Arch: h.text(tagArch),
		SourceRPM: h.text(tagSourceRPM), Vendor: h.text(tagVendor), Module: h.text(tagModule), Files: h.files(),
	}
	if epoch := h.numbers(tagEpoch); len(epoch) > 0 {
		p.Epoch = epoch[0]
	}
	if h.damaged || p.Name == "" {
		return Package{}, errDamaged
	}
	return p, nil
}

func (h *header) files() []string {
	names, dirs, indexes := h.texts(tagBaseNames), h.texts(tagDirNames), h.numbers(tagDirIndexes)
	for i, name := range names {
		if i >= len(indexes) || int64(indexes[i]) >= int64(len(dirs)) {
			h.damaged = true
			return nil
		}
		names[i] = dirs[indexes[i]] + name
	}
	return names
}

func (h *header) text(tag uint32) string {
	if all := h.texts(tag); len(all) > 0 && all[0] != "(none)" {
		return all[0]
	}
	return ""
}

func (h *header) texts(tag uint32) (all []string) {
	v := h.values[tag]
	for range v.count {
		text, rest, ended := bytes.Cut(v.data, []byte{0})
		if !ended {
			h.damaged = true
			return nil
		}
		all, v.data = append(all, string(text)), rest
	}
	return all
}

func (h *header) numbers(tag uint32) (all []uint32) {
	v := h.values[tag]
	if 4*int64(v.count) > int64(len(v.data)) {
		h.damaged = true
		return nil
	}
	for i := range v.count {
		all = append(all, binary.BigEndian.Uint32(v.data[4*i:]))
	}
	return all
}
