package appliance

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/blobstore"
)

// A State is the health of a node in a few fields, for a supervisor that asks often.
type State struct {
	Reads, Writes error  // why they are refused; nil if they are accepted
	LacksBlobs    bool   // pulls fail although reads are accepted
	Pressure      string // of the disk
	Running       int64  // number of running requests at the public address
}

// State returns the health of the node. It reads only memory.
func (a *Appliance) State() State {
	return State{
		Reads:      a.server.Refused(),
		Writes:     a.server.Pushable(),
		LacksBlobs: a.storage.LacksBlobs(),
		Pressure:   blobstore.Pressure(a.storage.Pressure.Load()).String(),
		Running:    a.traffic.Running.Load(),
	}
}

// Problems returns the problems that skerry status lists. It may wait for the disk or the object store.
func (a *Appliance) Problems(ctx context.Context) []problem.Problem { return a.reporter.Problems(ctx) }

// Activity returns a channel that is closed within a second while the node has requests, changes, peers or trouble.
func (a *Appliance) Activity() <-chan struct{} { return a.cluster.Activity.Next() }

// HealthKey returns a text that changes with most problems of the node. It reads only memory.
func (a *Appliance) HealthKey() string { return a.Parts().ProblemsKey() }

// Alive returns an error if a read of the metadata does not end before ctx does, because then no pull works.
//
// A full or hung disk, a stalled log and a cluster without a leader are no errors here. The node reports them itself,
// and a restart would stop the pulls as well.
func (a *Appliance) Alive(ctx context.Context) error {
	read := make(chan struct{})
	go func() { // ends with the read; if the read hangs, the supervisor kills the process
		defer close(read)
		_, _ = a.meta.Account(access.AdminName) // an error is an answer
	}()
	select {
	case <-read:
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("a read of the metadata hangs: %w", err)
	}
	return nil
}
