package replicate

import (
	"math"
	"sync"
	"time"
)

// recentValues records values, and when they were set. It is safe for concurrent use. When it is full, it forgets the
// oldest value.
type recentValues[K comparable, V any] struct {
	mu  sync.Mutex
	max int
	all map[K]timedValue[V] // guarded by mu
}

type timedValue[V any] struct {
	value V
	at    time.Time
}

// recentEvents records only when events happened.
type recentEvents[K comparable] = recentValues[K, struct{}]

func newRecentValues[K comparable, V any](limit int) recentValues[K, V] {
	return recentValues[K, V]{max: limit, all: make(map[K]timedValue[V])}
}

func newRecentEvents[K comparable](limit int) recentEvents[K] {
	return newRecentValues[K, struct{}](limit)
}

// put sets the value of k.
func (c *recentValues[K, V]) put(k K, value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.all[k]; !known && len(c.all) >= c.max {
		var oldest K
		first := true
		for key, v := range c.all {
			if first || v.at.Before(c.all[oldest].at) {
				oldest, first = key, false
			}
		}
		delete(c.all, oldest)
	}
	c.all[k] = timedValue[V]{value, time.Now()}
}

// get returns the value of k, and whether it was set within the last d.
func (c *recentValues[K, V]) get(k K, d time.Duration) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, known := c.all[k]
	return v.value, known && time.Since(v.at) < d
}

// last returns the value of k, however old it is.
func (c *recentValues[K, V]) last(k K) (V, bool) { return c.get(k, math.MaxInt64) }

// remove forgets the value of k.
func (c *recentValues[K, V]) remove(k K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.all, k)
}

// note records that k happened now.
func (c *recentValues[K, V]) note(k K) {
	var none V
	c.put(k, none)
}

// since reports whether k happened within the last d.
func (c *recentValues[K, V]) since(k K, d time.Duration) bool {
	_, recent := c.get(k, d)
	return recent
}
