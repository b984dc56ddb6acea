package meta

import (
	"cmp"
	"context"
)

// DiskUse says what the bytes of blobs are kept for. Each blob counts once, however many nodes have a copy.
// The sum of all fields is [Stats].BlobBytes.
type DiskUse struct {
	Live    int64 // a manifest refers to them
	Deleted int64 // no manifest refers to them; they are kept until the grace of a deletion or upload ends
	Cached  int64 // as Live, but every repository has them from an upstream registry, which can give them again
	Remote  int64 // on no disk: an upstream registry has them, or they were lost
}

// DiskUse returns what the bytes of all blobs are kept for. It costs one read, whatever the totals, except
// for the first call after a start, which reads every record.
func (db *DB) DiskUse() (d DiskUse, err error) {
	err = db.withSums(func(s *usageSums) error {
		d = DiskUse{
			Live: s.disk[useLive], Deleted: s.disk[useDeleted], Cached: s.disk[useCached], Remote: s.disk[useRemote],
		}
		return nil
	})
	return d, err
}

// CachedBy returns the part of [DiskUse].Cached that belongs to the manifests of some actors. It reads every manifest.
func (db *DB) CachedBy(ctx context.Context, counts func(actor string) bool) (bytes int64, err error) {
	err = db.view(func(tx *txn) error {
		blobs := map[id]bool{}
		for _, v := range under(bucket(tx, bucketManifests), nil) {
			rec, err := unpackManifest(v)
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if !counts(rec.actor) {
				continue
			}
			for _, ref := range rec.refs {
				blobs[ref] = true
			}
		}
		for i := range blobs {
			size, kind, err := blobFacts(bucket(tx, bucketBlobs).Get(keyID(i)), linkValues(tx, i))
			if err != nil {
				return err
			}
			if kind == kindFetched {
				bytes += size
			}
		}
		return nil
	})
	return bytes, err
}
