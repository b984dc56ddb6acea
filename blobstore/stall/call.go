package stall

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"
)

// ErrTimeout is returned by [Call] if the function has not returned in time. Its result is unknown.
var ErrTimeout = errors.New("no response")

const (
	// Brief is how long a scrape of the metrics waits for a disk.
	Brief = 3 * time.Second
	// callsMax is the number of functions that run at a time in one [Calls].
	callsMax = 8
	// waitParts is the number of parts of a timeout. A pause of the process uses up only one of them.
	waitParts = 4
)

// Calls limits the threads that [Call] leaves in a hung disk. The zero value is ready to use.
type Calls struct {
	once    sync.Once
	running chan struct{}
}

// Call returns the result of f, or [ErrTimeout] after limit. In that case f continues, or was never started.
func Call[T any](c *Calls, limit time.Duration, f func() (T, error)) (T, error) {
	c.once.Do(func() { c.running = make(chan struct{}, callsMax) })
	var value T
	var err error
	start, done := c.running, make(chan struct{})
	for parts := 0; parts < waitParts; {
		select {
		case start <- struct{}{}:
			start = nil
			go func() { // ends with f
				value, err = recovering(f)
				<-c.running
				close(done)
			}()
		case <-done:
			return value, err
		case <-time.After(limit / waitParts):
			parts++
		}
	}
	var unknown T
	return unknown, fmt.Errorf("%w within %v", ErrTimeout, limit)
}

// recovering returns a panic of f as an error. The HTTP server would have kept it from ending the process.
func recovering[T any](f func() (T, error)) (value T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return f()
}
