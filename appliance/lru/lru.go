// Package lru has caches that forget their least recently used entries. It is the door of hashicorp/golang-lru.
//
// A cache is an interface to keep builds fast. The compiler builds all methods of a generic struct again in each
// package that can reach it through fields, and the library has some 50 methods for each type of cache.
package lru

import lru "github.com/hashicorp/golang-lru/v2"

// A Cache has a limited number of values. It is safe for concurrent use.
type Cache[K comparable, V any] interface {
	// Add sets the value of a key, and marks it as used. If the cache is full, it forgets another key.
	Add(key K, value V) (evicted bool)
	// Get returns the value of a key, and marks it as used.
	Get(key K) (value V, ok bool)
	// Peek returns the value of a key, and does not mark it.
	Peek(key K) (value V, ok bool)
	// PeekOrAdd returns the value of a key. If there is none, it adds value.
	PeekOrAdd(key K, value V) (previous V, ok, evicted bool)
	// Contains reports whether there is a value for a key, and does not mark it.
	Contains(key K) bool
	Remove(key K) (present bool)
	RemoveOldest() (key K, value V, ok bool)
	// Keys returns the keys, the least recently used first.
	Keys() []K
	// Values returns the values, in the same order.
	Values() []V
	Len() int
	// Purge removes all entries.
	Purge()
}

// New returns a cache for size values. It panics if size is not positive.
func New[K comparable, V any](size int) Cache[K, V] { return NewWithEvict[K, V](size, nil) }

// NewWithEvict is like [New]. The cache calls evicted for each entry that it forgets or removes.
func NewWithEvict[K comparable, V any](size int, evicted func(K, V)) Cache[K, V] {
	c, err := lru.NewWithEvict(size, evicted)
	if err != nil {
		panic(err)
	}
	return c
}
