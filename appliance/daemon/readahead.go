package daemon

import (
	"sync"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"skerry.dev/skerry/appliance/unix"
)

const (
	// smallCgroup is the highest memory limit under which the program's file competes with the heap.
	smallCgroup = 256 << 20
	// largeAfter is the time after which a job counts as large. Most collections end sooner.
	largeAfter = 2 * time.Second
)

// A readAheadSwitch turns off the read-ahead for the executable while a large job runs in little memory. Such a job
// pushes pages of the program out of the page cache. For each page that is used again, the kernel would also read up to
// a hundred neighbours, which push out further pages in use.
//
// At all other times, read-ahead saves the disk's seeks. Without it, requests after a large pull wait for six times as
// many reads.
type readAheadSwitch struct {
	limit  memlimit.Provider
	advise func(advice uintptr)

	mu   sync.Mutex // guards jobs, and orders the calls of advise
	jobs int        // the large ones that run in little memory
}

// beginJob is a [config.JobWatcher]. It is safe for concurrent use.
func (s *readAheadSwitch) beginJob() (end func()) {
	counted := make(chan bool, 1)
	timer := time.AfterFunc(largeAfter, func() {
		limit, err := s.limit()
		small := err == nil && limit <= smallCgroup
		if small {
			s.add(1)
		}
		counted <- small
	})

	return func() {
		if !timer.Stop() && <-counted {
			s.add(-1)
		}
	}
}

func (s *readAheadSwitch) add(jobs int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.jobs == 0 {
		s.advise(unix.MADV_RANDOM)
	}
	if s.jobs += jobs; s.jobs == 0 {
		s.advise(unix.MADV_NORMAL)
	}
}
