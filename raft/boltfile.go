package raft

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/hashicorp/raft-wal/metadb"
)

// raft-wal stores its list of segments in a bbolt database with two buckets and one key. bbolt trusts its pages: a
// corrupt one makes it crash, loop, or overwrite data. So this file reads the database, and bbolt only writes to one
// that was just read without an error.
const (
	boltHead     = 16 // bytes of the header of a page, of a leaf element, and of a bucket
	boltMetaSize = 56 // bytes of a meta page that its checksum covers
	boltLeaf     = 0x02
	boltMeta     = 0x04
	boltFreelist = 0x10
)

// A boltFile is the content of such a database. Its methods panic if it is invalid.
type boltFile struct {
	b        []byte
	pageSize uint64
	seen     []bool // for each page, whether it is known to be used or free
}

// listValue returns the encoded list of segments in the database b, or nil if there is none yet.
func listValue(b []byte) (value []byte, err error) {
	defer func() {
		if r := recover(); r != nil { // also each offset that is out of range
			err = fmt.Errorf("invalid database: %v", r)
		}
	}()
	f := boltFile{b: slices.Clip(b)}
	meta := f.newestMeta()
	f.seen = make([]bool, uint64(len(b))/f.pageSize)[:word64(meta[40:])]
	f.mark(0)
	f.mark(1)
	free := f.page(word64(meta[32:]))
	expect(word16(free[8:]) == boltFreelist, "no freelist")
	for i := range word16(free[10:]) {
		f.mark(word64(free[boltHead+8*i:]))
	}
	buckets := leafValues(f.page(word64(meta[16:])), 1, metadb.StableBucket, metadb.MetaBucket)
	leafValues(f.bucket(buckets[0]), 0)
	if list := f.bucket(buckets[1]); word16(list[10:]) > 0 {
		value = leafValues(list, 0, metadb.MetaKey)[0]
	}
	expect(!slices.Contains(f.seen, false), "unreachable page")
	return value, nil
}

// newestMeta returns the body of the meta page that bbolt would use, and sets the page size.
func (f *boltFile) newestMeta() (newest []byte) {
	for at := uint64(0); at <= 64<<10 && at < uint64(len(f.b)); at = max(4096, 2*at) {
		meta := f.b[at+boltHead:]
		sum := fnv.New64a()
		_, _ = sum.Write(meta[:boltMetaSize])
		if sum.Sum64() != word64(meta[boltMetaSize:]) || at > 0 && at != word32(meta[8:]) {
			continue
		}
		expect(word64(f.b[at:]) == min(at, 1) && word16(f.b[at+8:]) == boltMeta, "wrong header of a meta page")
		if newest == nil || word64(meta[48:]) > word64(newest[48:]) {
			newest = meta
		}
	}
	expect(newest != nil, "no meta page")
	f.pageSize = word32(newest[8:])
	return newest
}

func (f *boltFile) mark(id uint64) {
	expect(!f.seen[id], "page used twice")
	f.seen[id] = true
}

// page marks a page and its overflow, and returns them.
func (f *boltFile) page(id uint64) []byte {
	p := f.b[id*f.pageSize:]
	expect(word64(p) == id, "wrong page id")
	count := 1 + word32(p[12:])
	for i := range count {
		f.mark(id + i)
	}
	return slices.Clip(p[:count*f.pageSize])
}

// bucket returns the only page of a bucket.
func (f *boltFile) bucket(value []byte) []byte {
	if root := word64(value); root != 0 {
		return f.page(root)
	}
	expect(word64(value[boltHead:]) == 0, "inline page with an id")
	return value[boltHead:]
}

// leafValues returns the values of a leaf page that has exactly these keys, each with these flags.
func leafValues(page []byte, flags uint64, keys ...string) (values [][]byte) {
	expect(word16(page[8:]) == boltLeaf && word16(page[10:]) == uint64(len(keys)), "wrong header of a leaf")
	for i, key := range keys {
		element := page[boltHead*(i+1):]
		data := element[word32(element[4:]):]
		expect(word32(element) == flags && string(data[:word32(element[8:])]) == key, "wrong key")
		values = append(values, slices.Clip(data[len(key):][:word32(element[12:])]))
	}
	return values
}

func expect(ok bool, problem string) {
	if !ok {
		panic(problem)
	}
}

func word16(b []byte) uint64 { return uint64(binary.NativeEndian.Uint16(b)) }
func word32(b []byte) uint64 { return uint64(binary.NativeEndian.Uint32(b)) }
func word64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }
