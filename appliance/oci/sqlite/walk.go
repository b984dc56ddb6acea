package sqlite

import (
	"encoding/binary"
	"slices"
)

const (
	pageInterior = 5
	pageLeaf     = 13
	depthMax     = 20 // as in SQLite
)

// A tableWalker reads the B-tree of one table. A valid table uses no byte twice, so the size of the file limits the
// work.
type tableWalker struct {
	*DB
	each      func(Row) error
	pagesLeft int64 // ends loops of pages
	bytesLeft int64 // ends rows that share their bytes
}

// page returns a page. The first has the number 1.
func (w *tableWalker) page(number uint32) ([]byte, error) {
	w.pagesLeft--
	if w.pagesLeft < 0 {
		return nil, ErrCorrupt
	}
	return w.read((int64(number)-1)*w.pageBytes, w.usableBytes)
}

// visitTree visits the rows in a page, and in the pages below it.
func (w *tableWalker) visitTree(number uint32, depth int) error {
	if depth > depthMax {
		return ErrCorrupt
	}
	cells, leaf, err := w.cells(number)
	if err != nil {
		return err
	}
	for _, cell := range cells {
		if leaf {
			err = w.visitRow(cell)
		} else {
			err = w.visitTree(binary.BigEndian.Uint32(cell), depth+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cells returns the cells of a page. Unless it is a leaf, each begins with the number of a child.
func (w *tableWalker) cells(number uint32) (cells [][]byte, leaf bool, err error) {
	page, err := w.page(number)
	if err != nil {
		return nil, false, err
	}
	head := page
	if number == schemaPage {
		head = page[fileHeaderBytes:]
	}
	leaf = head[0] == pageLeaf
	offsets, size := head[12:], 2*int(binary.BigEndian.Uint16(head[3:]))
	if leaf {
		offsets = head[8:]
	}
	if size > len(offsets) || !leaf && head[0] != pageInterior {
		return nil, false, ErrCorrupt
	}
	for b := range slices.Chunk(offsets[:size], 2) {
		offset := int(binary.BigEndian.Uint16(b))
		if offset+4 > len(page) {
			return nil, false, ErrCorrupt
		}
		cells = append(cells, page[offset:])
	}
	if !leaf {
		cells = append(cells, head[8:]) // the last child
	}
	return cells, leaf, nil
}

// visitRow visits the row in a cell of a leaf.
func (w *tableWalker) visitRow(cell []byte) error {
	size, cell, hasSize := varint(cell)
	id, cell, hasID := varint(cell)
	if !hasSize || !hasID || size < 0 || size > min(w.rowBytesMax, w.bytesLeft) {
		return ErrCorrupt
	}
	w.bytesLeft -= size
	record, err := w.record(cell, size)
	if err != nil {
		return err
	}
	values, err := parseRecord(record)
	if err != nil {
		return err
	}
	return w.each(Row{ID: id, values: values})
}

// record returns the size bytes that start in a cell. They may continue in a chain of overflow pages.
func (w *tableWalker) record(cell []byte, size int64) ([]byte, error) {
	most, least := w.usableBytes-35, (w.usableBytes-12)*32/255-23
	if size <= min(most, int64(len(cell))) {
		return cell[:size], nil
	}
	local := least + (size-least)%(w.usableBytes-4)
	if local > most {
		local = least
	}
	if size <= most || local+4 > int64(len(cell)) {
		return nil, ErrCorrupt
	}
	record := slices.Clone(cell[:local])
	for next := cell[local:]; int64(len(record)) < size; {
		page, err := w.page(binary.BigEndian.Uint32(next))
		if err != nil {
			return nil, err
		}
		record = append(record, page[4:]...)
		next = page
	}
	return record[:size], nil
}
