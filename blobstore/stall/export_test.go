package stall

import "time"

// Pause has the effect of a pause of the process: the clock advances, and the timer fires once.
func (w *Watch) Pause(d time.Duration) {
	w.mu.Lock()
	w.mark = w.mark.Add(-d)
	w.mu.Unlock()
	w.count()
}
