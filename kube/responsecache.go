package kube

import (
	"context"
	"time"

	"golang.org/x/sync/singleflight"

	"skerry.dev/skerry/appliance/lru"
)

// responseCache caches answers of the cluster, at most rememberedMax. Concurrent callers share one question. It is safe
// for concurrent use.
type responseCache[V any] struct {
	cluster *Cluster
	life    func(V) time.Duration // returns how long an answer is valid
	known   lru.Cache[string, cachedResponse[V]]
	flight  singleflight.Group
}

// A cachedResponse is a cached value.
type cachedResponse[V any] struct {
	value V
	until time.Time // when it expires; zero if there is no answer
}

// newAnswers returns an empty cache.
func newAnswers[V any](c *Cluster, life func(V) time.Duration) *responseCache[V] {
	known := lru.New[string, cachedResponse[V]](rememberedMax)
	return &responseCache[V]{cluster: c, life: life, known: known}
}

// lookup returns the last answer for key, and whether it is still valid.
func (c *responseCache[V]) lookup(key string) (last cachedResponse[V], valid bool) {
	last, ok := c.known.Get(key)
	left := last.until.Sub(c.cluster.cfg.Now())
	return last, ok && left > 0 && left <= AllowedFor // left is larger only if the clock was set back
}

// expire ends the validity of an answer now. The answer still counts if the cluster cannot be asked.
func (c *responseCache[V]) expire(key string) {
	if last, valid := c.lookup(key); valid {
		c.known.Add(key, cachedResponse[V]{last.value, c.cluster.cfg.Now()})
	}
}

// get returns the cached answer for key, or calls ask. It waits for at most patience (see [Cluster.Within]). If it
// returns an error, which is [ErrUnavailable] or that of ctx, it also returns the last answer, even if that has
// expired.
func (c *responseCache[V]) get(
	ctx context.Context, key string, patience time.Duration, ask func(context.Context) (V, error),
) (cachedResponse[V], error) {
	last, valid := c.lookup(key)
	if valid {
		return last, nil
	}
	if err := c.cluster.unavailable(); err != nil {
		return last, err
	}
	// The call continues if the caller gives up, so that its next attempt finds the answer.
	said := c.flight.DoChan(key, func() (any, error) {
		if heard, valid := c.lookup(key); valid { // the call of another caller has just ended
			return heard, nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callMax)
		defer cancel()
		value, err := ask(ctx)
		if err != nil {
			return nil, err
		}
		heard := cachedResponse[V]{value, c.cluster.cfg.Now().Add(c.life(value))}
		c.known.Add(key, heard)
		return heard, nil
	})
	wait, enough := c.cluster.Within(ctx, patience)
	defer enough()
	select {
	case r := <-said:
		if heard, ok := r.Val.(cachedResponse[V]); ok && r.Err == nil {
			return heard, nil
		}
		return last, c.cluster.reportFailure(r.Err)
	case <-wait.Done():
		if ctx.Err() != nil {
			return last, ctx.Err()
		}
		return last, c.cluster.reportFailure(context.Cause(wait))
	}
}
