package rpm

import "encoding/binary"

// These are constants of a hash database, from dbinc/db_page.h of Berkeley DB.
const (
	hashMagic    = 0x061561
	pageHeadSize = 26

	pageOldHash  = 2
	pageOverflow = 7
	pageHash     = 13

	itemInline  = 1
	itemOffPage = 3
)

// A berkeleyDB is a database of RHEL 8 and older. It has the byte order of the machine that wrote it.
type berkeleyDB struct {
	*databaseFile
	binary.ByteOrder
	pageSize int64
}

func berkeleyHeaders(f *databaseFile, head []byte, each func([]byte) error) error {
	b := berkeleyDB{databaseFile: f, ByteOrder: binary.LittleEndian}
	if b.Uint32(head[12:]) != hashMagic {
		b.ByteOrder = binary.BigEndian
	}
	b.pageSize = int64(b.Uint32(head[20:]))
	if b.Uint32(head[12:]) != hashMagic || !validPageSize(b.pageSize) {
		return errDamaged
	}
	for number, last := int64(1), int64(b.Uint32(head[32:])); number <= last; number++ {
		page, err := f.read(number*b.pageSize, b.pageSize)
		if err == nil && (page[25] == pageHash || page[25] == pageOldHash) {
			err = b.values(page, each)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// values reads a page with pairs of offsets, of a key and a value. The items grow down from the end of the page.
func (b berkeleyDB) values(page []byte, each func([]byte) error) error {
	end := pageHeadSize + 2*int(b.Uint16(page[20:]))
	if end > len(page) {
		return errDamaged
	}
	for pairs := page[pageHeadSize:end]; len(pairs) >= 4; pairs = pairs[4:] {
		key, value := int(b.Uint16(pairs)), int(b.Uint16(pairs[2:]))
		if value >= key || key+5 > len(page) {
			return errDamaged
		}
		if b.Uint32(page[key+1:]) == 0 { // the counter of packages
			continue
		}
		header, err := b.content(page[value:key])
		if err != nil {
			return err
		}
		if err := each(header); err != nil {
			return err
		}
	}
	return nil
}

// content returns the bytes of an item, which may be in a chain of other pages.
func (b berkeleyDB) content(item []byte) ([]byte, error) {
	if item[0] == itemInline {
		return item[1:], nil
	}
	if item[0] != itemOffPage || len(item) < 12 || b.Uint32(item[8:]) > headerMax {
		return nil, errDamaged
	}
	var content []byte
	next, size := b.Uint32(item[4:]), int(b.Uint32(item[8:]))
	for len(content) < size {
		page, err := b.read(int64(next)*b.pageSize, b.pageSize)
		if err != nil {
			return nil, err
		}
		if page[25] != pageOverflow {
			return nil, errDamaged
		}
		content, next = append(content, page[pageHeadSize:]...), b.Uint32(page[16:])
	}
	return content[:size], nil
}
