// Package pause has the random pauses of make stress. No source imports it; only the overlay of test/pauses does.
//
// The variable PAUSE_SEED selects the places that are slow, and the lengths of their pauses. Without that variable,
// nothing pauses.
package pause

import (
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// slowOneIn is the number of places of which one is slow. If all were slow, they would keep their usual order.
	slowOneIn = 8
	// A pause takes shortest, doubled up to doublings times.
	shortest, doublings = 20 * time.Microsecond, 10
	// restFactor limits the time that a place pauses. After a pause, the place has none for this many times as long.
	restFactor = 20
)

// seed returns the value of PAUSE_SEED, or nil.
//
//nolint:gochecknoglobals // read on first use, immutable
var seed = sync.OnceValue(func() *uint64 {
	n, err := strconv.ParseUint(os.Getenv("PAUSE_SEED"), 10, 64)
	if err != nil {
		return nil
	}
	return &n
})

// places has the state of the slow places. Two places rarely share an element, and then pause less often.
//
//nolint:gochecknoglobals // the added calls have no other context
var places [1 << 12]struct {
	pauses    atomic.Uint64
	restUntil atomic.Int64 // nanoseconds of the real clock
}

// At may pause the calling goroutine. It sleeps in the kernel, because the caller may hold a mutex, and then the fake
// time of a test would never end the pause.
func At(place uint32) {
	if seed() == nil || random(place, 0)%slowOneIn != 0 {
		return
	}

	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now) // fails only for an invalid pointer
	state := &places[int(place)%len(places)]
	if now.Nano() < state.restUntil.Load() {
		return
	}

	length := shortest << (random(place, state.pauses.Add(1)) % (doublings + 1))
	state.restUntil.Store(now.Nano() + int64(restFactor*length))
	left := syscall.NsecToTimespec(int64(length))
	_ = syscall.Nanosleep(&left, nil) // a signal only shortens the pause
}

// random returns number n of the sequence that the seed gives a place.
func random(place uint32, n uint64) uint64 {
	var source rand.PCG
	source.Seed(*seed(), uint64(place)<<32|n)
	source.Uint64() // similar seeds begin with similar numbers
	return source.Uint64()
}
