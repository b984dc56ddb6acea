package process

import (
	"errors"
	"fmt"
	"os"

	"skerry.dev/skerry/appliance/plain"
)

const (
	// MemoryMax is the usual [Memory.Max].
	MemoryMax = 512 << 20
	// Reserve is the part of the free memory that no process gets. It is for the parent, for the pages of the program's
	// file, and for the growth of a process between two measurements.
	Reserve = 64 << 20
)

// ErrMemory is returned if the machine lacks the memory for a process. Unlike [plain.ErrLimit], it says nothing about
// the input, so the caller must not store it as a result.
var ErrMemory = errors.New("too little memory is free")

// Memory describes the memory of a process, in bytes (ADR 218). Pages of files do not count, because the kernel can
// drop them.
type Memory struct {
	Need int64 // what usual input takes; the process does not start with less
	Goal int64 // of the garbage collector, if the machine has enough
	Max  int64 // input that takes more counts as hostile
}

// A Machine runs processes. The zero value is this machine, within the limits of the program's cgroups.
type Machine struct {
	// Free, if not nil, replaces the measurement of the free memory. It must be safe for concurrent use.
	Free func() int64
}

// Check returns [ErrMemory] unless a process with that [Memory.Need] can start now.
func (m Machine) Check(need int64) error {
	_, err := m.budget(Memory{Need: need})
	return err
}

func (m Machine) free() int64 {
	if m.Free != nil {
		return m.Free()
	}
	return max(0, freeMemory(os.DirFS("/")))
}

// A budget is the memory that one process may use. It is not safe for concurrent use.
type budget struct {
	machine     Machine
	asked       Memory
	limit, goal int64 // Max and Goal, lowered to fit into the memory that was free at the start
	used        int64 // at the last check
}

func (m Machine) budget(asked Memory) (*budget, error) {
	free := m.free()
	if free < asked.Need+Reserve {
		return nil, fmt.Errorf("%w: %d MiB, but %d MiB are needed", ErrMemory, free>>20, (asked.Need+Reserve)>>20)
	}
	limit := min(asked.Max, free-Reserve)
	return &budget{machine: m, asked: asked, limit: limit, goal: min(asked.Goal, limit*3/4)}, nil
}

// check returns an error if a process that uses so many bytes must end. Other processes may have got the same free
// memory, so it also ends a process that grows into the reserve.
func (b *budget) check(used int64) error {
	grows := used > b.used
	b.used = used
	switch {
	case used > b.limit && !b.lowered():
		return plain.Limitf("more than %d MiB of memory", b.limit>>20)
	case used > b.limit:
		return shortOf(b.limit)
	case grows && b.machine.free() < Reserve:
		return shortOf(used)
	}
	return nil
}

func (b *budget) lowered() bool { return b.limit < b.asked.Max }

// thrashes reports whether the process may be slow only because its garbage collector works for a lowered goal.
func (b *budget) thrashes() bool { return b.goal < b.asked.Goal && b.used > b.goal*3/4 }

// shortOf returns the error for a process that could not get more than limit.
func shortOf(limit int64) error {
	return fmt.Errorf("%w: this work needs more than %d MiB", ErrMemory, (limit+Reserve)>>20)
}
