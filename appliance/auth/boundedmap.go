package auth

// boundedMap is a map with at most limit entries. It keeps at least the limit/2 entries that were put last. It is not
// safe for concurrent use.
type boundedMap[K comparable, V any] struct {
	limit      int
	young, old map[K]V
}

func newBoundedMap[K comparable, V any](limit int) *boundedMap[K, V] {
	return &boundedMap[K, V]{limit: limit, young: map[K]V{}}
}

// get returns the entry for k. Unlike put, it does not delay the eviction of the entry.
func (m *boundedMap[K, V]) get(k K) (V, bool) {
	if v, ok := m.young[k]; ok {
		return v, true
	}
	v, ok := m.old[k]
	return v, ok
}

func (m *boundedMap[K, V]) put(k K, v V) {
	if _, ok := m.young[k]; !ok && len(m.young) >= m.limit/2 {
		m.young, m.old = map[K]V{}, m.young
	}
	m.young[k] = v
}

func (m *boundedMap[K, V]) len() int { return len(m.young) + len(m.old) }
