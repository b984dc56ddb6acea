package webhook

import (
	"context"
	"sync"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// idleWorkers reads the events for the workers that have nothing to send. So a push wakes only the workers that want
// its event. It is safe for concurrent use.
type idleWorkers struct {
	added chan struct{} // gets a value when all has grown

	mu  sync.Mutex // guards all, and the queues of its workers
	all map[*worker]resource.Webhook
}

// add takes ownership of the empty queue of a worker, until the worker calls remove.
func (idle *idleWorkers) add(w *worker, hook resource.Webhook) {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	idle.all[w] = hook
	select {
	case idle.added <- struct{}{}:
	default: // run has not seen the last one yet
	}
}

func (idle *idleWorkers) remove(w *worker) {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	delete(idle.all, w)
}

// run reads after each change of the metadata, until ctx ends.
func (idle *idleWorkers) run(ctx context.Context, m *meta.Store) {
	for ctx.Err() == nil {
		changed := m.Changed()
		idle.read()
		wait.For(ctx, gatherFor)
		select {
		case <-changed:
		case <-idle.added:
		case <-ctx.Done():
		}
	}
}

// read adds the new events to all queues. It wakes the workers that must send, store a step or report an error.
func (idle *idleWorkers) read() {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	var shared changeList
	for w, hook := range idle.all {
		steps := w.queue.steps
		if err := w.readEvents(hook, &shared); err != nil || w.queue.size > 0 || w.queue.steps != steps {
			delete(idle.all, w)
			w.wake()
		}
	}
}
