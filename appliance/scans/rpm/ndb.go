package rpm

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// ndbHeaders reads the format of SUSE, which RPM defines in lib/backend/ndb/rpmpkg.c. The first pages have slots, each
// with a magic, the number of a package, and the block at which its blob begins.
func ndbHeaders(f *databaseFile, head []byte, each func([]byte) error) error {
	const pageSize, blockSize, headSize = 4096, 16, 32
	number := func(b []byte) int64 { return int64(binary.LittleEndian.Uint32(b)) }
	version, pages := number(head[4:]), number(head[12:])
	if version != 0 || pages == 0 {
		return errDamaged
	}
	slots, err := f.read(headSize, pages*pageSize-headSize)
	if err != nil {
		return err
	}
	for slot := range slices.Chunk(slots, blockSize) {
		if !bytes.HasPrefix(slot, []byte("Slot")) {
			return errDamaged
		}
		index, offset := number(slot[4:]), number(slot[8:])*blockSize
		if index == 0 {
			continue
		}
		blob, err := f.read(offset, blockSize)
		if err != nil {
			return err
		}
		if !bytes.HasPrefix(blob, []byte("BlbS")) || number(blob[4:]) != index {
			return errDamaged
		}
		header, err := f.read(offset+blockSize, number(blob[12:]))
		if err != nil {
			return err
		}
		if err := each(header); err != nil {
			return err
		}
	}
	return nil
}
