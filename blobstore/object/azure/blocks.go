package azure

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"

	"skerry.dev/skerry/blobstore/object/backend"
)

// blocksMax is the largest number of blocks in a blob.
const blocksMax = 50_000

// A blockWriter sends a blob to Azure in blocks. The blob appears when the list of the blocks is committed. Each
// request can be repeated if its answer is lost. Azure deletes uncommitted blocks after a week.
type blockWriter struct {
	ctx  context.Context //nolint:containedctx // Write has no context; this one ends with the writer
	to   *blockblob.Client
	ids  []string // ids of the sent blocks
	size int64    // size of the sent blocks
}

var _ backend.PartWriter = (*blockWriter)(nil)

// Write always fails, because the caller must use WritePart.
func (*blockWriter) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }

// WritePart implements [backend.PartWriter]. The ids of all blocks must have the same length.
func (w *blockWriter) WritePart(part *io.SectionReader) error {
	id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%06d", len(w.ids)))
	if _, err := w.to.StageBlock(w.ctx, id, streaming.NopCloser(part), nil); err != nil {
		return err
	}
	w.ids = append(w.ids, id)
	w.size += part.Size()
	return nil
}

// Size returns how many bytes were written.
func (w *blockWriter) Size() int64 { return w.size }

// Close does nothing, because the writer holds no resources.
func (*blockWriter) Close() error { return nil }

// Cancel does nothing. Azure deletes the blocks later.
func (*blockWriter) Cancel(context.Context) error { return nil }

// Commit creates the blob from the blocks.
func (w *blockWriter) Commit(ctx context.Context) error {
	_, err := w.to.CommitBlockList(ctx, w.ids, nil)
	return err
}
