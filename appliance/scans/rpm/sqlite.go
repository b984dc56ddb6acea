package rpm

import (
	"encoding/binary"
	"slices"
)

// These are constants of https://www.sqlite.org/fileformat2.html.
const (
	fileHeadSize = 100
	pageInterior = 5
	pageLeaf     = 13
	depthMax     = 20
)

// An sqlite is a database of RHEL 9 and newer. Reading all rows of one table needs no SQL.
type sqlite struct {
	*file
	pageSize, usable int64
}

func sqliteHeaders(f *file, head []byte, each func([]byte) error) error {
	s := sqlite{file: f, pageSize: int64(binary.BigEndian.Uint16(head[16:]))}
	if s.pageSize == 1 {
		s.pageSize = 1 << 16
	}
	s.usable = s.pageSize - int64(head[20])
	if !validPageSize(s.pageSize) {
		return errDamaged
	}
	// The schema has the columns type, name, tbl_name, rootpage and sql.
	var root uint32
	err := s.rows(1, 0, func(row [][]byte) error {
		if len(row) > 3 && string(row[0]) == "table" && string(row[1]) == "Packages" {
			for _, b := range row[3] {
				root = root<<8 | uint32(b)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.rows(root, 0, func(row [][]byte) error {
		if len(row) < 2 {
			return errDamaged
		}
		return each(row[1])
	})
}

// page returns a page. The first has the number 1.
func (s sqlite) page(number uint32) ([]byte, error) {
	return s.read((int64(number)-1)*s.pageSize, s.usable)
}

// rows walks the tree of a table.
func (s sqlite) rows(number uint32, depth int, each func([][]byte) error) error {
	if depth > depthMax {
		return errDamaged
	}
	cells, leaf, err := s.cells(number)
	if err != nil {
		return err
	}
	for _, cell := range cells {
		if leaf {
			err = s.row(cell, each)
		} else {
			err = s.rows(binary.BigEndian.Uint32(cell), depth+1, each)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// cells returns the cells of a page. Unless it is a leaf, each begins with the number of a child.
func (s sqlite) cells(number uint32) (cells [][]byte, leaf bool, err error) {
	page, err := s.page(number)
	if err != nil {
		return nil, false, err
	}
	head := page
	if number == 1 {
		head = page[fileHeadSize:]
	}
	leaf = head[0] == pageLeaf
	offsets, size := head[12:], 2*int(binary.BigEndian.Uint16(head[3:]))
	if leaf {
		offsets = head[8:]
	}
	if size > len(offsets) || !leaf && head[0] != pageInterior {
		return nil, false, errDamaged
	}
	for b := range slices.Chunk(offsets[:size], 2) {
		offset := int(binary.BigEndian.Uint16(b))
		if offset+4 > len(page) {
			return nil, false, errDamaged
		}
		cells = append(cells, page[offset:])
	}
	if !leaf {
		cells = append(cells, head[8:]) // the last child
	}
	return cells, leaf, nil
}

// row splits the record of a cell into columns. The record begins with the size of its head, and the types.
func (s sqlite) row(cell []byte, each func([][]byte) error) error {
	record, err := s.record(cell)
	if err != nil {
		return err
	}
	headSize, _ := varint(record)
	if headSize < 0 || headSize > int64(len(record)) {
		return errDamaged
	}
	_, types := varint(record[:headSize])
	var columns [][]byte
	for data := record[headSize:]; len(types) > 0; {
		var kind int64
		if kind, types = varint(types); kind < 0 {
			return errDamaged
		}
		size := (kind - 12) / 2 // of a text or a blob
		if kind < 12 {
			size = [12]int64{0, 1, 2, 3, 4, 6, 8, 8}[kind]
		}
		if size > int64(len(data)) {
			return errDamaged
		}
		columns, data = append(columns, data[:size]), data[size:]
	}
	return each(columns)
}

// record returns the payload of a cell, which may continue in a chain of other pages.
func (s sqlite) record(cell []byte) ([]byte, error) {
	size, cell := varint(cell)
	_, cell = varint(cell) // the row's ID
	most, least := s.usable-35, (s.usable-12)*32/255-23
	if size >= 0 && size <= min(most, int64(len(cell))) {
		return cell[:size], nil
	}
	local := least + (size-least)%(s.usable-4)
	if local > most {
		local = least
	}
	if size <= most || size > headerMax || local+4 > int64(len(cell)) {
		return nil, errDamaged
	}
	record := slices.Clone(cell[:local])
	for next := cell[local:]; int64(len(record)) < size; {
		page, err := s.page(binary.BigEndian.Uint32(next))
		if err != nil {
			return nil, err
		}
		record, next = append(record, page[4:]...), page
	}
	return record[:size], nil
}

// varint cuts a number off b. It returns -1 if there is none of at most 56 bits.
func varint(b []byte) (n int64, rest []byte) {
	for i, c := range b[:min(len(b), 8)] {
		n = n<<7 | int64(c&0x7f)
		if c < 0x80 {
			return n, b[i+1:]
		}
	}
	return -1, nil
}
