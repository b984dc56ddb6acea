package exchange

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/process"
)

const (
	// shortageShown is how long the status shows that a layer has travelled in full for lack of memory.
	shortageShown = 24 * time.Hour
	memoryRemedy  = "add memory to this node, or raise its limit"
	timeLayout    = "2006-01-02 15:04 MST"
)

// A shortage remembers the last delta that has failed for lack of memory. It only serves the status, and prevents no
// delta. The zero value is ready, and is safe for concurrent use.
type shortage struct {
	mu  sync.Mutex // guards all fields
	err error      // nil if a delta has succeeded since
	at  time.Time
}

// record records the result of a delta.
func (s *shortage) record(err error) {
	if err != nil && !errors.Is(err, process.ErrMemory) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err, s.at = err, time.Now()
}

// note returns the text for the status, or "".
func (s *shortage) note() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil || time.Since(s.at) > shortageShown {
		return ""
	}
	return fmt.Sprintf("a layer got no delta at %s: %v; %s", s.at.UTC().Format(timeLayout), s.err, memoryRemedy)
}
