package kube

import (
	"context"
	"time"

	"golang.org/x/sync/singleflight"

	"skerry.dev/skerry/appliance/lru"
)

// answers caches answers of the cluster, at most rememberedMax. Concurrent callers share one question. It is safe for
// concurrent use.
type answers[V any] struct {
	cluster *Cluster
	life    func(V) time.Duration // returns how long an answer is valid
	known   lru.Cache[string, answer[V]]
	flight  singleflight.Group
}

// An answer is a cached value.
type answer[V any] struct {
	value V
	until time.Time // when it expires; zero if there is no answer
}

// newAnswers returns an empty cache.
func newAnswers[V any](c *Cluster, life func(V) time.Duration) *answers[V] {
	known := lru.New[string, answer[V]](rememberedMax)
	return &answers[V]{cluster: c, life: life, known: known}
}

// recall returns the last answer for key, and whether it is still valid.
func (a *answers[V]) recall(key string) (last answer[V], valid bool) {
	last, ok := a.known.Get(key)
	left := last.until.Sub(a.cluster.cfg.Now())
	return last, ok && left > 0 && left <= allowedFor // left is larger only if the clock was set back
}

// expire ends the validity of an answer now. The answer still counts if the cluster cannot be asked.
func (a *answers[V]) expire(key string) {
	if last, valid := a.recall(key); valid {
		a.known.Add(key, answer[V]{last.value, a.cluster.cfg.Now()})
	}
}

// get returns the cached answer for key, or calls ask. It waits for at most patience (see [Cluster.Within]). If it
// returns an error, which is [ErrUnavailable] or that of ctx, it also returns the last answer, even if that has
// expired.
func (a *answers[V]) get(
	ctx context.Context, key string, patience time.Duration, ask func(context.Context) (V, error),
) (answer[V], error) {
	last, valid := a.recall(key)
	if valid {
		return last, nil
	}
	if err := a.cluster.unavailable(); err != nil {
		return last, err
	}
	// The call continues if the caller gives up, so that its next attempt finds the answer.
	said := a.flight.DoChan(key, func() (any, error) {
		if heard, valid := a.recall(key); valid { // the call of another caller has just ended
			return heard, nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callMax)
		defer cancel()
		value, err := ask(ctx)
		if err != nil {
			return nil, err
		}
		heard := answer[V]{value, a.cluster.cfg.Now().Add(a.life(value))}
		a.known.Add(key, heard)
		return heard, nil
	})
	wait, enough := a.cluster.Within(ctx, patience)
	defer enough()
	select {
	case r := <-said:
		if heard, ok := r.Val.(answer[V]); ok && r.Err == nil {
			return heard, nil
		}
		return last, a.cluster.reportFailure(r.Err)
	case <-wait.Done():
		if ctx.Err() != nil {
			return last, ctx.Err()
		}
		return last, a.cluster.reportFailure(context.Cause(wait))
	}
}
