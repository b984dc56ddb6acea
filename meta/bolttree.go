package meta

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// After the header of a page comes a table of elements, and then their keys and values without gaps. An element of a
// branch is: offset u32, key length u32, child page u64. One of a leaf is: flags u32, offset u32, key length u32, value
// length u32. Offsets count from the element. The value of a bucket is: root page u64, sequence u64, and if the root is
// 0, a leaf page.
const (
	boltElement      = 16
	boltBucketHeader = 16
	boltBranchFlag   = 0x01
	boltLeafFlag     = 0x02
	boltBucketFlag   = 0x01 // of an element

	depthMax = 64
)

// A boltPage is a branch or a leaf. Only length and overflow may be called before length has succeeded.
type boltPage []byte

func (p boltPage) flags() uint16    { return binary.NativeEndian.Uint16(p[8:]) }
func (p boltPage) count() int       { return int(binary.NativeEndian.Uint16(p[10:])) }
func (p boltPage) overflow() uint64 { return uint64(binary.NativeEndian.Uint32(p[12:])) }

// A pageElement has the offsets of a key and its value in their page.
type pageElement struct {
	key, value, end int64
	flags           uint32 // in a leaf
	child           uint64 // in a branch
}

func (p boltPage) element(i int) (e pageElement) {
	at := int64(boltHeader + i*boltElement)
	b, u := p[at:at+boltElement], binary.NativeEndian
	if p.flags() == boltBranchFlag {
		e.key = at + int64(u.Uint32(b))
		e.value = e.key + int64(u.Uint32(b[4:]))
		e.end, e.child = e.value, u.Uint64(b[8:])
		return e
	}
	e.flags = u.Uint32(b)
	e.key = at + int64(u.Uint32(b[4:]))
	e.value = e.key + int64(u.Uint32(b[8:]))
	e.end = e.value + int64(u.Uint32(b[12:]))
	return e
}

// length checks the header and the table, and returns the number of bytes in use. It needs no overflow pages, because
// bbolt splits a page long before its table is that large.
func (p boltPage) length() (n int64, ok bool) {
	if len(p) < boltHeader || p.flags() != boltLeafFlag && (p.flags() != boltBranchFlag || p.count() == 0) {
		return 0, false
	}
	n = int64(boltHeader + p.count()*boltElement)
	if n > int64(len(p)) {
		return 0, false
	}
	for i := range p.count() {
		e := p.element(i)
		if e.key != n || e.value == e.key {
			return 0, false
		}
		n = e.end
	}
	return n, true
}

// A pageReader reads the trees of one state of a file, and trusts none of its bytes. It does not use the memory map, so
// that a read error is an error. It needs one bit of memory for each page.
type pageReader struct {
	file    io.ReaderAt
	meta    boltMeta
	reached bitmap
}

// checkRange returns an error unless the database has a page and the next more pages.
func (r *pageReader) checkRange(first, more uint64) error {
	pages := uint64(r.meta.size / r.meta.pageSize)
	if first < 2 || first >= pages || more >= pages-first {
		return fmt.Errorf("page %d is outside of the database", first)
	}
	return nil
}

// reach marks a page and the next more pages as used.
func (r *pageReader) reach(first, more uint64) error {
	if err := r.checkRange(first, more); err != nil {
		return err
	}
	for n := first; n <= first+more; n++ {
		if r.reached.has(id(n)) {
			return fmt.Errorf("page %d is used twice", n)
		}
		r.reached.set(id(n))
	}
	return nil
}

// read is load, and marks the pages as used.
func (r *pageReader) read(p boltPage, n uint64) (boltPage, error) {
	p, err := r.load(p, n)
	if err != nil {
		return nil, err
	}
	return p, r.reach(n, p.overflow())
}

// load returns page n with its overflow pages. It reuses the memory of p.
func (r *pageReader) load(p boltPage, n uint64) (boltPage, error) {
	if err := r.checkRange(n, 0); err != nil {
		return nil, err
	}
	size := r.meta.pageSize
	p = slices.Grow(p[:0], int(size))[:size]
	if err := readAt(r.file, p, int64(n)*size); err != nil {
		return nil, err
	}
	length, ok := p.length()
	if !ok || binary.NativeEndian.Uint64(p) != n || p.overflow() != uint64((length-1)/size) {
		return nil, fmt.Errorf("page %d is invalid", n)
	}
	if p.overflow() == 0 {
		return p, nil
	}
	if err := r.checkRange(n, p.overflow()); err != nil {
		return nil, err
	}
	p = slices.Grow(p, int(length-size))[:length]
	return p, readAt(r.file, p[size:], int64(n+1)*size)
}

// A treeWalk visits the records of one bucket in order.
type treeWalk struct {
	pages *pageReader
	flags uint32 // that each record must have
	visit func(key, value []byte) error

	last    []byte // the key that was visited last
	buffers [depthMax]boltPage
}

// bucket walks the bucket that has this value in its parent.
func (w *treeWalk) bucket(value []byte) error {
	if len(value) < boltBucketHeader {
		return fmt.Errorf("its header has only %d bytes", len(value))
	}
	root := binary.NativeEndian.Uint64(value)
	inline := boltPage(value[boltBucketHeader:])
	if root != 0 && len(inline) == 0 {
		return w.page(root, nil, 0)
	}
	length, ok := inline.length()
	if !ok || root != 0 || length != int64(len(inline)) || inline.flags() != boltLeafFlag ||
		binary.NativeEndian.Uint64(inline) != 0 { // bbolt would free the page with that id
		return fmt.Errorf("its inline page of %d bytes is invalid", len(inline))
	}
	return w.leaf(inline)
}

// page walks the subtree at page n. separator is its key in the parent, if it has one. It must equal the first key,
// because bbolt finds the entry of a changed page by that key.
func (w *treeWalk) page(n uint64, separator []byte, depth int) error {
	if depth == depthMax {
		return fmt.Errorf("page %d is nested too deeply", n)
	}
	p, err := w.pages.read(w.buffers[depth], n)
	if err != nil {
		return err
	}
	w.buffers[depth] = p
	if separator != nil && p.count() > 0 {
		if e := p.element(0); !bytes.Equal(separator, p[e.key:e.value]) {
			return fmt.Errorf("page %d does not start with the key that its parent has", n)
		}
	}
	if p.flags() == boltLeafFlag {
		return w.leaf(p)
	}
	for i := range p.count() {
		e := p.element(i)
		if err := w.page(e.child, p[e.key:e.value], depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalk) leaf(p boltPage) error {
	last := w.last
	for i := range p.count() {
		e := p.element(i)
		key := p[e.key:e.value]
		if e.flags != w.flags || bytes.Compare(last, key) >= 0 {
			return fmt.Errorf("key %.64x is invalid or out of order", []byte(key))
		}
		if err := w.visit(key, p[e.value:e.end]); err != nil {
			return err
		}
		last = key
	}
	w.last = append(w.last[:0], last...)
	return nil
}
