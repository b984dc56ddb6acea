package object

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore/object/backend"
)

// A countingBucket keeps only the sizes of one blob's parts. It needs a day to copy the blob.
type countingBucket struct {
	backend.Failing
	driver.FileWriter
	parts, bytes int64
}

func (b *countingBucket) Writer(context.Context, string, bool) (driver.FileWriter, error) {
	return b, nil
}

func (*countingBucket) Commit(context.Context) error { return nil }

func (b *countingBucket) WritePart(part *io.SectionReader) error {
	_, offset, size := part.Outer()
	if offset != b.bytes || size > 512<<20 {
		return fmt.Errorf("a part of %d bytes at %d, after %d bytes", size, offset, b.bytes)
	}
	b.parts++
	b.bytes += size
	return nil
}

func (*countingBucket) Move(ctx context.Context, _, _ string) error {
	for i := 0; i < 24*60 && wait.For(ctx, time.Minute); i++ {
		backend.ReportProgress(ctx)
	}
	return ctx.Err()
}

func TestATebibyteFitsIntoTheParts(t *testing.T) {
	const size = 1 << 40
	for _, partsMax := range []int64{10_000, 50_000} {
		for name, sizes := range map[string]partSizes{
			"known": equalParts(chunkDefault<<20, partsMax, size), "unknown": growingParts(aheadBytes, partsMax),
		} {
			synctest.Test(t, func(t *testing.T) {
				bucket := new(countingBucket)
				s := &Store{cfg: Config{}.withDefaults(), backend: backend.Client{
					StorageDriver: bucket, ChunksMax: partsMax, Status: func(err error) (int, string) { return 400, err.Error() },
				}}
				u, err := s.begin(t.Context(), s.backend, "", sizes)
				if err == nil {
					err = u.send(nil, size)
				}
				if err == nil {
					err = u.finish("/blob")
				}
				if err != nil || bucket.bytes != size || bucket.parts > partsMax {
					t.Errorf("%s size: %d bytes in %d of %d parts: %v", name, bucket.bytes, bucket.parts, partsMax, err)
				}
			})
		}
	}
}
