package replicate

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// NoteMissing records that a blob was not found on this node, although the metadata expects it.
func (r *Replicator) NoteMissing(d digest.Digest) { r.scans.markLost(d) }

// Missing returns up to 100 blobs that were not found on this node and are still missing. It is for a node that has no
// other holders to fetch them from, and so never scans. It forgets the blobs that are back, or no longer expected.
func (r *Replicator) Missing(ctx context.Context) (missing []digest.Digest) {
	r.scans.mu.Lock()
	noted := slices.Sorted(maps.Keys(r.scans.gone))
	r.scans.mu.Unlock()
	for _, d := range noted {
		if len(missing) == fewMax {
			break
		}
		if r.stillMissing(ctx, d) {
			missing = append(missing, d)
			continue
		}
		r.scans.mu.Lock()
		delete(r.scans.gone, d)
		r.scans.mu.Unlock()
	}
	return missing
}

// stillMissing reports whether d is expected here, and was not seen again. An error changes nothing (I15).
func (r *Replicator) stillMissing(ctx context.Context, d digest.Digest) bool {
	if _, err := r.cfg.Bytes.Stat(ctx, d); !errors.Is(err, blobstore.ErrNotFound) {
		return err != nil
	}
	copies, err := r.cfg.Meta.Copies(d)
	return err != nil || len(copies) > 0 && len(copies[0].Holders) > 0
}
