// Package faketime runs tests of whole nodes in the fake time of [testing/synctest], on a network in memory (ADR 303).
//
//	func TestMain(m *testing.M) {
//		faketime.Prepare(m)
//		m.Run()
//	}
//
//	func TestSomething(t *testing.T) {
//		faketime.Parallel(t)
//		…
//	}
//
// [Network], [Listen], [Dial], [Transport] and [NewServer] use the network in memory if they are called in fake time,
// and real sockets otherwise. So one helper serves both kinds of tests.
//
// Fake time passes only while all goroutines of a test wait. It stands still while a goroutine waits for a real socket,
// a process or a [sync.Mutex]. If a test hangs, look in the stacks of its timeout for a goroutine that has a
// "synctest bubble" and is not "durable". Replace a mutex that is held during a request with a wait.Mutex.
package faketime

import (
	"net/http"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// lead is how far the fake clock starts ahead of the real one. A node distrusts a clock that is before the date of
	// its build. Files get real times, which must not be in the future of the test.
	lead = 10 * time.Minute
	// linger is the time after the cleanups of a test in which goroutines may still wait for their timeouts.
	linger = 5 * time.Minute
)

// restarts has each *testing.T whose test function is being abandoned by [Parallel].
var restarts sync.Map //nolint:gochecknoglobals // Parallel has no other way to the caller of its test

// Prepare enables [Parallel] for the tests of m, and lets [http.DefaultTransport] reach the network in memory.
func Prepare(m *testing.M) {
	// Package testing has no hook around a test, so this replaces the functions in its private list.
	tests := *(*[]testing.InternalTest)(reflect.ValueOf(m).Elem().FieldByName("tests").Addr().UnsafePointer())
	for i, test := range tests {
		tests[i].F = func(t *testing.T) {
			if asksForRestart(t, test.F) {
				t.Parallel()
				Test(t, test.F)
			}
		}
	}

	if shared, ok := http.DefaultTransport.(*http.Transport); ok {
		Share(shared)
	}
}

// asksForRestart runs a test in real time, and reports whether the test has ended in [Parallel].
func asksForRestart(t *testing.T, test func(*testing.T)) (asked bool) {
	defer func() {
		if _, asked = restarts.LoadAndDelete(t); asked {
			_ = recover() // the panic of Parallel
		}
	}()
	test(t)
	return false
}

// Parallel takes the place of t.Parallel, and must be the first statement of a Test function. It starts that function
// again in fake time. The function must not call t.Run; a test with subtests uses [Run] instead.
func Parallel(t *testing.T) {
	if !Active() {
		restarts.Store(t, true)
		panic("faketime.Parallel needs a top-level test, and a TestMain that calls faketime.Prepare")
	}
}

// Run runs a parallel subtest in fake time. The caller must be in real time.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		Test(t, test)
	})
}

// Test is like [synctest.Test], but the clock starts at a full minute shortly after the real time.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	start := time.Now().Add(lead).Truncate(time.Minute)
	synctest.Test(t, func(t *testing.T) {
		synctest.Sleep(time.Until(start))
		t.Cleanup(func() { synctest.Sleep(linger) })
		test(t)
	})
}

// Wait is [synctest.Wait] in fake time, and does nothing in real time.
func Wait() {
	if Active() {
		synctest.Wait()
	}
}

// Active reports whether the caller runs in fake time.
func Active() bool {
	now := time.Now()
	return now == now.Round(0) //nolint:staticcheck // == compares the monotonic reading, which fake time lacks
}
