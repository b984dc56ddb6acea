package catalog

import (
	"crypto/sha256"
	"sync"

	"github.com/opencontainers/go-digest"
)

// cachedMax is the number of entries in a digestCache.
const cachedMax = 100_000

// A digestCache has small facts about content. It is safe for concurrent use. If it is full, it forgets an arbitrary
// entry. Forgetting the least recently used one would make a longer list miss every time.
type digestCache[V any] struct {
	mu    sync.Mutex // guards facts
	facts map[cacheKey]V
}

// A cacheKey stands for a digest, in a sixth of the memory.
type cacheKey [16]byte

func cacheKeyOf(d digest.Digest) cacheKey {
	sum := sha256.Sum256([]byte(d))
	return cacheKey(sum[:])
}

func (c *digestCache[V]) get(d digest.Digest) (fact V, known bool) {
	key := cacheKeyOf(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	fact, known = c.facts[key]
	return fact, known
}

func (c *digestCache[V]) add(d digest.Digest, fact V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.facts == nil {
		c.facts = map[cacheKey]V{}
	}
	if len(c.facts) >= cachedMax {
		for key := range c.facts {
			delete(c.facts, key)
			break
		}
	}
	c.facts[cacheKeyOf(d)] = fact
}
