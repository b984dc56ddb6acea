package meta

import (
	"fmt"
	"os"

	"go.etcd.io/bbolt"
)

// If a commit finds no space, bbolt searches the whole file for free pages. So blocks are reserved before. This
// happens twice. The first time is before the transaction, for the needs of ordinary commands, so that no work is
// wasted on a full disk. The second time is before the commit, for the real changes. One command may delete a hundred
// images, or a manifest with a thousand tags.
const (
	roomPerCommand = 128 << 10 // ten distant keys, in trees of four levels
	roomPerNode    = 4 * pageSize
	roomAlways     = 256 << 10
	growthMin      = 1 << 20
	growthMax      = 16 << 20
)

// An extender allocates the blocks of f between two offsets, and extends the file if needed. It returns false if the
// file system does not support this.
type extender func(f *os.File, from, to int64) (bool, error)

// room estimates how many bytes of new pages a transaction needs to apply commands.
func room(commands [][]byte) int64 {
	n := int64(roomAlways)
	for _, c := range commands {
		n += roomPerCommand + 2*int64(len(c))
	}
	return n
}

// roomOf estimates how many bytes of new pages tx needs, which has made its changes but is not committed. commands is
// the result of [room]. Each changed node needs at least one new page. It needs a second one if a neighbour is merged
// with it, and more if its values are longer than a page. A page with a few values of a megabyte each needs even
// more; then the commit itself finds no space.
func roomOf(tx *bbolt.Tx, commands int64) int64 {
	stats := tx.Stats()
	return commands + stats.GetNodeCount()*roomPerNode
}

// freelistRoom estimates how many bytes of new pages a transaction needs to write the freelist. Each page that is
// free, or has become free since the last checkpoint, needs eight bytes.
func (db *DB) freelistRoom(h *dbHandle) int64 {
	return roomAlways + (h.free.Load()+db.dirty.Load())/pageSize*8
}

// reserve ensures that need bytes can be written to a database of size bytes. It extends the file in steps. On a full
// disk, it accepts a quarter of need within the existing file, so that deletes work as long as possible.
func (h *dbHandle) reserve(size, need int64, extend extender) error {
	if size+need > h.mapped-growthMax {
		return fmt.Errorf("%w: %s has reached its map size of %d bytes; restart the node to enlarge it",
			ErrFull, h.name, h.mapped)
	}
	if size+need <= h.reserved {
		return nil
	}
	var err error
	for _, spare := range []int64{min(max(size/4, growthMin), growthMax), 0} {
		var ok bool
		if ok, err = extend(h.file, h.reserved, size+need+spare); err == nil {
			if ok {
				h.reserved = size + need + spare
			}
			return nil // if allocation is not supported, the write itself reports a full disk
		}
	}
	if h.free.Load()+h.reserved-size >= need/4 {
		return nil
	}
	return full(fmt.Errorf("reserve space: %w", err))
}
