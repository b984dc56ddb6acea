package remote

import (
	"sync/atomic"
	"time"
)

// A moment is when something last happened. The zero value means never. It is safe for concurrent use.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) set() {
	if !m.within(time.Millisecond) { // saves an allocation for most reads
		m.at.Store(new(time.Now()))
	}
}

func (m *moment) within(d time.Duration) bool {
	at := m.at.Load()
	return at != nil && time.Since(*at) < d
}

func (m *moment) ever() bool { return m.at.Load() != nil }

func (m *moment) since(t time.Time) bool {
	at := m.at.Load()
	return at != nil && !at.Before(t)
}

// orLater returns the later one of m and t.
func (m *moment) orLater(t time.Time) time.Time {
	if at := m.at.Load(); at != nil && at.After(t) {
		return *at
	}
	return t
}
