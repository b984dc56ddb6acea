package remote

import (
	"errors"
	"sync/atomic"
)

// Rewinds ends a download that never gets further, because its registry sends no ranges or no length. A [Retry] would
// take its bytes for progress. It is safe for concurrent use.
type Rewinds struct{ count atomic.Int64 }

// Record takes the offset and the results of [Client.Blob].
func (r *Rewinds) Record(offset, size int64, err error) {
	switch {
	case brokeOff(err), err == nil && size < 0 && offset == 0:
		r.count.Add(1)
	case err == nil && size >= 0:
		r.count.Store(0)
	}
}

// Check returns an error if the download from a repository must not start again.
func (r *Rewinds) Check(repository string) error {
	if r.count.Load() < rewindsMax {
		return nil
	}
	return &Error{From: repository, Err: errors.New("it cannot resume a blob, and the line breaks before the blob ends")}
}
