package replicate

import (
	"context"

	"skerry.dev/skerry/blobstore"
)

// An Inventory is a set of blobs that were seen on the disk with the right size. It spares the lookup of each file in
// the order of the metadata, which the disk cannot follow (ADR 249). The zero value is empty.
//
// An Inventory may be incomplete. So the caller must look for each other blob before it calls that blob missing.
type Inventory struct {
	words map[uint64]uint64 // one bit for each id
}

// inventoryErrorsMax is the number of errors that end an inventory, because each can take long on a failing disk.
const inventoryErrorsMax = 8

// TakeInventory compares the files of disk with m. It returns no error, because the caller's own lookups meet each
// error that matters. It ends early if ctx ends.
func TakeInventory(ctx context.Context, m Meta, disk Bytes) Inventory {
	seen := Inventory{words: map[uint64]uint64{}}
	failures := 0
	for file, err := range disk.Unsorted(ctx) {
		if err == nil {
			err = seen.add(m, file)
		}
		if err != nil {
			failures++
		}
		if failures == inventoryErrorsMax || ctx.Err() != nil {
			break
		}
	}
	return seen
}

// add adds the blob of a file, if m knows the blob with that size.
func (v Inventory) add(m Meta, file blobstore.Info) error {
	known, err := m.Copies(file.Digest)
	if err != nil {
		return err
	}
	if len(known) == 1 && known[0].Size == file.Size {
		id := known[0].ID
		v.words[id/64] |= 1 << (id % 64)
	}
	return nil
}

// Has reports whether the blob with this id was seen.
func (v Inventory) Has(id uint64) bool { return v.words[id/64]&(1<<(id%64)) != 0 }
