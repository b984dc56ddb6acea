package blobstore

import (
	"hash/crc32"
	"strconv"
	"sync/atomic"
)

// checksumCache has checksums of small blobs that were compared with their digests. With a checksum, the next read
// detects flipped bits for a tenth of the CPU time. If there is no checksum, or if it does not match, the digest is
// computed again. It is safe for concurrent use.
type checksumCache struct {
	slots [8192]atomic.Uint64 // one half is part of the digest, the other half the checksum
}

// slot returns the slot of a blob, and its value for these bytes.
func (c *checksumCache) slot(b blobName, p []byte) (*atomic.Uint64, uint64) {
	name, err := strconv.ParseUint(b.hex[:16], 16, 64)
	if err != nil {
		panic("blobstore: a blobName is not hexadecimal: " + b.hex)
	}
	sum := crc32.Checksum(p, crc32.MakeTable(crc32.Castagnoli)) // processors have an instruction for it
	return &c.slots[name>>32%uint64(len(c.slots))], name<<32 | uint64(sum)
}

// check compares bytes with their digest, or with the checksum if it is known.
func (c *checksumCache) check(b blobName, p []byte) error {
	at, sum := c.slot(b, p)
	if at.Load() == sum {
		return nil
	}
	err := b.check(p)
	if err == nil {
		at.Store(sum)
	}
	return err
}
