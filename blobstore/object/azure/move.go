package azure

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore/object/backend"
)

const (
	// A pending copy is polled after 100, 200, 300 … ms, and at least every 5 s.
	pollStep, pollMax = 100 * time.Millisecond, 5 * time.Second
	abortTimeout      = 15 * time.Second
)

// Move implements [driver.StorageDriver]. Azure cannot rename, so Move copies the blob within the account.
// Distribution's driver would give up after a fixed time, even if the copy advances.
func (a azureContainer) Move(ctx context.Context, from, to string) error {
	if err := a.overwrite(ctx, to, func(to string) error { return a.copyBlob(ctx, from, to) }); err != nil {
		return err
	}
	_, err := a.client.NewBlobClient(a.name(from)).Delete(ctx, nil)
	return err
}

// copyBlob copies a blob, and waits until the copy is complete.
func (a azureContainer) copyBlob(ctx context.Context, from, to string) error {
	source, target := a.client.NewBlobClient(a.name(from)), a.client.NewBlobClient(a.name(to))
	started, err := target.StartCopyFromURL(ctx, source.URL(), nil)
	if err != nil {
		if code, _ := status(err); code == http.StatusNotFound && !bloberror.HasCode(err, bloberror.ContainerNotFound) {
			return driver.PathNotFoundError{Path: from}
		}
		return err
	}
	if valueOf(started.CopyStatus) != blob.CopyStatusTypeSuccess {
		if err := awaitCopy(ctx, target); err != nil {
			// A pending copy would block the next write of this blob.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_, _ = target.AbortCopyFromURL(ctx, valueOf(started.CopyID), nil) // fails if the copy has ended
			return err
		}
	}
	return nil
}

// awaitCopy waits until the copy to target has ended, and reports its progress.
func awaitCopy(ctx context.Context, target *blob.Client) error {
	copied := ""
	for pause := pollStep; wait.For(ctx, pause); pause = min(pause+pollStep, pollMax) {
		now, err := target.GetProperties(ctx, nil)
		if err != nil {
			return err
		}
		state := valueOf(now.CopyStatus)
		if state == blob.CopyStatusTypeSuccess {
			return nil
		}
		if state != blob.CopyStatusTypePending {
			return fmt.Errorf("the copy has the status %q: %s", state, valueOf(now.CopyStatusDescription))
		}
		if progress := valueOf(now.CopyProgress); progress != copied {
			copied = progress
			backend.ReportProgress(ctx)
		}
	}
	return ctx.Err()
}

// valueOf returns the value of an optional header, or the zero value.
func valueOf[T any](header *T) (value T) {
	if header != nil {
		value = *header
	}
	return value
}
