package storage

import (
	"errors"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// checkpointLate is how long changes may wait for a checkpoint. Usually they wait for a second.
const checkpointLate = 3 * time.Second

// unsaved records since when changes follow the checkpoint at an index.
type unsaved struct {
	after uint64
	since time.Time
}

// watchCheckpoints returns how long it has seen changes wait for a checkpoint. It reads only memory.
func (s *Store) watchCheckpoints() time.Duration {
	applied, _ := s.Meta.Position()
	durable, _ := s.Meta.Durable()
	if applied <= durable {
		return 0
	}
	if last := s.unsaved.Load(); last != nil && last.after == durable {
		return time.Since(last.since)
	}
	s.unsaved.Store(&unsaved{durable, time.Now()})
	return 0
}

// CheckpointProblems returns why the metadata cannot be saved. It reads only memory, unless a checkpoint is late. Then
// it attempts one to get the cause.
func (s *Store) CheckpointProblems() []problem.Problem {
	begun := s.Meta.Checkpointing()
	slow := !begun.IsZero() && time.Since(begun) > checkpointLate/2 // see dirWatch
	if s.watchCheckpoints() < checkpointLate || slow {
		return nil
	}
	err := s.Meta.Checkpoint(0, nil)
	if err == nil || errors.Is(err, meta.ErrDamaged) { // corruption is a problem of its own
		return nil
	}
	return problem.CheckpointsFail.If(datadir.Named(err.Error()) + ". No change is lost, but the log grows.")
}
