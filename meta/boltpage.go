package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"
)

// This file reads pages of bbolt version 2, which are in the byte order of the machine. A page header has 16 bytes: id
// u64, flags u16, count u16, overflow u32. In a meta page, these fields follow: magic u32, version u32, page size u32,
// flags u32, root (page u64, sequence u64), freelist page u64, page count u64, transaction u64, checksum u64.
const (
	boltHeader      = 16
	boltMagic       = 0xED0CDAED
	boltRoot        = boltHeader + 16
	boltFreelist    = boltRoot + 16
	boltPages       = boltFreelist + 8
	boltTransaction = boltPages + 8
	boltMetaSize    = boltPages + 24
	noFreelist      = ^uint64(0)

	boltFreelistFlag = 0x10
)

// errMetaPage is returned if bbolt has silently gone back to the transaction before the last.
var errMetaPage = errors.New("the newest meta page is invalid")

// A boltMeta has the fields of a meta page that this package needs.
type boltMeta struct {
	pageSize int64
	root     uint64 // page number
	freelist uint64 // page number, or noFreelist
	size     int64  // of the database in bytes; the file must not be shorter
}

// readMeta parses the first of two meta pages.
func readMeta(metas []byte) (m boltMeta, err error) {
	pageSize := len(metas) / 2
	if pageSize < boltMetaSize {
		return m, fmt.Errorf("the meta pages have only %d bytes", len(metas))
	}
	u := binary.NativeEndian
	if u.Uint32(metas[boltHeader:]) != boltMagic || int(u.Uint32(metas[boltHeader+8:])) != pageSize {
		return m, errors.New("the meta pages are invalid")
	}
	pages := u.Uint64(metas[boltPages:])
	if pages < 2 || pages > uint64(maxInt)/uint64(pageSize) {
		return m, fmt.Errorf("the meta page has an invalid page count: %d", pages)
	}
	m = boltMeta{pageSize: int64(pageSize), root: u.Uint64(metas[boltRoot:]), freelist: u.Uint64(metas[boltFreelist:])}
	m.size = int64(pages) * m.pageSize
	return m, nil
}

// metasOf returns the two meta pages that make a file show exactly the state of tx.
func metasOf(tx *bbolt.Tx) ([]byte, error) {
	w := prefixWriter{left: 2 * tx.DB().Info().PageSize}
	if _, err := tx.WriteTo(&w); err != nil && w.left > 0 {
		return nil, err
	}
	return w.bytes, nil
}

// A prefixWriter keeps the first bytes written to it and refuses the others.
type prefixWriter struct {
	bytes []byte
	left  int
}

func (w *prefixWriter) Write(p []byte) (int, error) {
	n := min(len(p), w.left)
	w.bytes = append(w.bytes, p[:n]...)
	w.left -= n
	if n < len(p) {
		return n, io.ErrShortWrite
	}
	return n, nil
}

// findFreelist returns the position of the first page number in the freelist of m, and how many there are. These pages
// are free, or wait for older readers to end.
func findFreelist(r io.ReaderAt, m boltMeta) (at, pages int64, err error) {
	if m.freelist == noFreelist {
		return 0, 0, nil
	}
	if m.freelist >= uint64(m.size/m.pageSize) {
		return 0, 0, fmt.Errorf("the freelist is at page %d, but there are only %d pages", m.freelist, m.size/m.pageSize)
	}
	head := make([]byte, boltHeader+8)
	at = int64(m.freelist) * m.pageSize
	if err := readAt(r, head, at); err != nil {
		return 0, 0, fmt.Errorf("read freelist: %w", err)
	}
	u := binary.NativeEndian
	if id, flags := u.Uint64(head), u.Uint16(head[8:]); id != m.freelist || flags != boltFreelistFlag {
		return 0, 0, fmt.Errorf("page %d is not a freelist", m.freelist)
	}
	at += boltHeader
	pages = int64(u.Uint16(head[10:]))
	if pages == 0xFFFF { // the number does not fit into the field and is stored before the first page
		at = at + 8
		pages = int64(u.Uint64(head[boltHeader:]))
	}
	if pages < 0 || pages > m.size/m.pageSize {
		return 0, 0, fmt.Errorf("the freelist has an invalid length: %d", pages)
	}
	return at, pages, nil
}

// checkFreelist checks the freelist, if there is one, against the pages that r has read. If a page were in use, listed
// twice or did not exist, the next write would destroy data.
func (r *pageReader) checkFreelist() error {
	at, pages, err := findFreelist(r.file, r.meta)
	if err != nil || r.meta.freelist == noFreelist {
		return err
	}
	start := int64(r.meta.freelist) * r.meta.pageSize
	p := make(boltPage, at-start+8*pages)
	if err := readAt(r.file, p, start); err != nil {
		return err
	}
	if err := r.reach(r.meta.freelist, p.overflow()); err != nil {
		return err
	}
	last := uint64(0)
	for ids := p[at-start:]; len(ids) > 0; ids = ids[8:] {
		n := binary.NativeEndian.Uint64(ids)
		if n <= last {
			return fmt.Errorf("the freelist has page %d after page %d", n, last)
		}
		if err := r.reach(n, 0); err != nil {
			return err
		}
		last = n
	}
	return nil
}
