package appliance

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/server"
	"skerry.dev/skerry/appliance/storage"
)

// ErrReopen is the result of [Appliance.Run] if the blobs move to another storage, the metadata needs a repair, or
// the node gives up an unused registry. The caller must then call [Appliance.Reopen].
var ErrReopen = storage.ErrReopen

// Names of the listeners.
const (
	publicSocket  = "public"
	acmeSocket    = "acme"
	filesSocket   = "files"
	metricsSocket = "metrics"
	controlSocket = "control"
)

// An inheritedState is what an appliance passes on to the next one in the same process. All methods accept nil, for the
// first appliance.
type inheritedState struct {
	next    *storage.Location // of the blobs
	sockets server.Sockets
	started time.Time
	noRoom  error // of an attempt to open the data directory itself; nil if there was none
	cause   error // why the metadata was closed, or does not open; may be nil
}

// openOnAnyDisk is open. If the disk is too full for that, the appliance serves pulls from a copy of the metadata, and
// is reopened when there is room.
func openOnAnyDisk(ctx context.Context, cfg Config, from inheritedState, log *slog.Logger) (*Appliance, error) {
	a, err := open(ctx, cfg, &from, log)
	from.noRoom = err
	if datadir.NoRoom(err) {
		return open(ctx, cfg, &from, log)
	}
	return a, err
}

// openDir opens the data directory, or a copy of it.
func (s *inheritedState) openDir(data string, log *slog.Logger) (*datadir.Dir, error) {
	if s != nil && s.noRoom != nil {
		return datadir.Copy(data, s.noRoom, log)
	}
	return datadir.OpenOrCopy(data, log)
}

// location returns the new location of the blobs, or nil.
func (s *inheritedState) location() *storage.Location {
	if s == nil {
		return nil
	}
	return s.next
}

// gaveUp reports whether the previous appliance has given up its registry.
func (s *inheritedState) gaveUp() bool { return s != nil && errors.Is(s.cause, cluster.ErrGivenUp) }

// startTime returns the time at which the first appliance was opened.
func (s *inheritedState) startTime() time.Time {
	if s == nil {
		return time.Now()
	}
	return s.started
}

// openSockets returns the sockets of the previous appliance, or nil.
func (s *inheritedState) openSockets() server.Sockets {
	if s == nil {
		return nil
	}
	return s.sockets
}

// keepSockets keeps the sockets open for the next appliance. Further calls do nothing.
func (a *Appliance) keepSockets() error { return a.listeners.Keep(a.dir.KeepSocket) }

// prepareReopen starts the end of Run with [ErrReopen], for the storage.
func (a *Appliance) prepareReopen(ctx context.Context, next storage.Location) error {
	if err := a.keepSockets(); err != nil {
		return err
	}
	if a.dir.ReadOnly() {
		a.log.InfoContext(ctx, "reopening the data directory, its disk has room again")
	} else {
		a.log.InfoContext(ctx, "reopening with another storage", "from", a.storage.Location.Name, "to", next.Name)
		a.next = &next
	}
	return nil
}

// Reopening returns a channel that is closed when Run is about to return [ErrReopen].
func (a *Appliance) Reopening() <-chan struct{} { return a.listeners.Reopening() }

// Reopen closes the appliance after Run has returned [ErrReopen], and opens the next one. That one is the same node
// with the settings of the last reload, the same addresses and the new storage. The caller must use only the returned
// appliance.
func (a *Appliance) Reopen(ctx context.Context) (*Appliance, error) {
	cfg, kept := a.live.Now(), a.listeners.TakeKept()
	a.objects.NoteTransitions(ctx)
	mayFail := a.cause != nil && !errors.Is(a.cause, cluster.ErrGivenUp) // a corrupt database closes with an error
	if err := a.Close(); err != nil && !mayFail {
		return nil, errors.Join(err, kept.Close())
	}
	return openRepaired(ctx, cfg, inheritedState{next: a.next, sockets: kept, started: a.started, cause: a.cause}, a.log)
}
