package teams

import (
	"context"
	"sync"
)

// A queue lets teams take turns. Only one request of each team waits in it, so the other requests of a busy team delay
// only that team.
type queue struct {
	turn  chan struct{} // a semaphore; its senders are served in their order
	teams sync.Map      // from a namespace to its own semaphore
}

func newQueue() *queue { return &queue{turn: make(chan struct{}, 1)} }

// run calls f in the team's turn. If ctx ends first, it returns the error of ctx.
func (q *queue) run(ctx context.Context, team string, f func() error) error {
	own, _ := q.teams.LoadOrStore(team, make(chan struct{}, 1))
	return holding(ctx, own.(chan struct{}), func() error { return holding(ctx, q.turn, f) })
}

func holding(ctx context.Context, semaphore chan struct{}, f func() error) error {
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}
