package wait

import "sync/atomic"

// A Signal wakes all goroutines that wait for an event. The zero value is ready to use, and is safe for concurrent use.
type Signal struct {
	waiting atomic.Pointer[chan struct{}] // nil if Next was not called since the last event
}

// Next returns a channel that the next call of Notify closes.
func (s *Signal) Next() <-chan struct{} {
	for {
		if ch := s.waiting.Load(); ch != nil {
			return *ch
		}
		ch := make(chan struct{})
		if s.waiting.CompareAndSwap(nil, &ch) {
			return ch
		}
	}
}

// Notify reports an event. It never blocks.
func (s *Signal) Notify() {
	if ch := s.waiting.Swap(nil); ch != nil {
		close(*ch)
	}
}
