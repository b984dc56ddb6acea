package cache

import (
	"context"
	"sync"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/meta"
)

// queueMax limits the waiting manifests of a manifestQueue, and queueWorkers limits those in work.
const queueMax, queueWorkers = 256, 16

type repoManifest struct {
	repo   meta.RepoName
	digest digest.Digest
}

// A manifestQueue has work that pulls cause, and that does not end with their requests. It is safe for concurrent use.
type manifestQueue struct {
	waiting chan repoManifest
	listed  sync.Map // the manifests that wait or are in work
}

func newManifestQueue() *manifestQueue {
	return &manifestQueue{waiting: make(chan repoManifest, queueMax)}
}

// add never waits. If the queue is full, a later pull adds the manifest.
func (q *manifestQueue) add(m repoManifest) {
	if _, listed := q.listed.LoadOrStore(m, true); listed {
		return
	}
	select {
	case q.waiting <- m:
	default:
		q.listed.Delete(m)
	}
}

// run calls work for the manifests until ctx ends.
func (q *manifestQueue) run(ctx context.Context, work func(context.Context, repoManifest)) error {
	var g errgroup.Group
	g.SetLimit(queueWorkers)
	for {
		select {
		case <-ctx.Done():
			return g.Wait()
		case m := <-q.waiting:
			g.Go(func() error {
				defer q.listed.Delete(m)
				work(ctx, m)
				return nil
			})
		}
	}
}
