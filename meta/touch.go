package meta

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/opencontainers/go-digest"
)

// touchedBlobs records in constant memory which blobs clients have learned of. It uses three Bloom filters: one that is
// being filled, and two for the running collection. A filter never misses a recorded blob. A false positive only
// keeps garbage a while longer. With a million digests, one in forty answers is a false positive.
type touchedBlobs struct {
	seed maphash.Seed
	now  atomic.Pointer[bloomFilter] // receives new digests; nil if there are none

	mu   sync.Mutex   // guards the next two fields
	then *bloomFilter // digests from before the current run; nil if there were none
	old  *bloomFilter // digests from before earlier failed runs
}

const (
	filterBits   = 1 << 23 // 1 MiB
	filterProbes = 4
)

type bloomFilter [filterBits / 64]atomic.Uint64

// probes calls f with the word and the bit of each probe until f returns false.
func probes(hash uint64, f func(word int, bit uint64) bool) bool {
	a, b := uint32(hash), uint32(hash>>32)|1
	for range filterProbes {
		at := a % filterBits
		if !f(int(at/64), 1<<(at%64)) {
			return false
		}
		a += b
	}
	return true
}

// add records d. It takes no lock, and allocates memory only for the first digest.
func (t *touchedBlobs) add(d digest.Digest) {
	f := t.now.Load()
	if f == nil {
		t.now.CompareAndSwap(nil, new(bloomFilter))
		f = t.now.Load()
	}
	if f == nil { // a collection has just taken the filter
		t.add(d)
		return
	}
	probes(maphash.String(t.seed, string(d)), func(word int, bit uint64) bool {
		if f[word].Load()&bit == 0 {
			f[word].Or(bit)
		}
		return true
	})
}

// beginRun begins a run. After that, has also includes the digests recorded before. The filters of failed runs are
// merged, except for the last one, because a late add may still write to it.
func (t *touchedBlobs) beginRun() {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.now.Swap(nil)
	switch {
	case f == nil:
		return
	case t.old == nil:
		t.old = t.then
	case t.then != nil:
		t.old.join(t.then)
	}
	t.then = f
}

// join adds the content of g to f.
func (f *bloomFilter) join(g *bloomFilter) {
	for i := range g {
		f[i].Or(g[i].Load())
	}
}

// done ends a successful run, which has respected all digests recorded before its turn.
func (t *touchedBlobs) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.then, t.old = nil, nil
}

// none reports whether there are no digests to respect.
func (t *touchedBlobs) none() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.now.Load() == nil && t.then == nil && t.old == nil
}

// has reports whether d may have been recorded, before the turn or after it.
func (t *touchedBlobs) has(d digest.Digest) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := maphash.String(t.seed, string(d))
	for _, f := range []*bloomFilter{t.old, t.then, t.now.Load()} {
		if f != nil && f.has(hash) {
			return true
		}
	}
	return false
}

// since reports whether d may have been recorded after the turn.
func (t *touchedBlobs) since(d digest.Digest) bool {
	f := t.now.Load()
	return f != nil && f.has(maphash.String(t.seed, string(d)))
}

// has reports whether the filter has all bits of a hash.
func (f *bloomFilter) has(hash uint64) bool {
	return probes(hash, func(word int, bit uint64) bool { return f[word].Load()&bit != 0 })
}

// Touch records that a client has learned that b exists. The next collection then renews the lease of b before it
// decides. Touch uses constant memory and is fast, because every HEAD request calls it.
func (s *Store) Touch(b Blob) {
	if b.Lease.Sub(s.now()) < s.graceNow()/2 { // a longer lease is enough to push a manifest
		s.touched.add(b.Digest)
	}
}
