package registry

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// A large manifest takes some ten times its size in memory until it is stored: as JSON, as a command, in the log and in
// the database. So only some are handled at once, and the others wait.
const (
	largeManifest    = 64 << 10 // smaller ones never wait
	manifestRoomSize = 8 << 20  // bytes of all large manifests that are handled at once
	manifestRoomWait = 50 * time.Second
)

// A manifestLimiter limits the large manifests that are handled at once.
type manifestLimiter struct{ *semaphore.Weighted }

func newManifestLimiter() manifestLimiter {
	return manifestLimiter{semaphore.NewWeighted(manifestRoomSize)}
}

// acquire waits for room for a manifest. The caller must call leave when it is stored, and may repeat that.
func (m manifestLimiter) acquire(ctx context.Context, size int64) (leave func(), err error) {
	if size < largeManifest {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, manifestRoomWait)
	defer cancel()
	if err := m.Acquire(ctx, size); err != nil {
		return nil, &LimitError{RetryAfter: 10, Reason: "too many large manifests are pushed at the same time"}
	}
	return sync.OnceFunc(func() { m.Release(size) }), nil
}
