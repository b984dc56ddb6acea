package sitestest

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A log applies each command at once, and keeps it for backups.
type log struct {
	mu       sync.Mutex // guards all fields; held while a command is applied
	db       *meta.DB
	commands [][]byte
	left     int    // how many commands are applied before the crash; negative if none is planned
	applied  func() // may be nil
}

// Propose implements [meta.Proposer].
func (l *log) Propose(_ context.Context, command []byte) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.left == 0 {
		return nil, meta.ErrUnavailable
	}
	l.left--
	l.commands = append(l.commands, command)
	results, err := l.db.Apply([]uint64{uint64(len(l.commands))}, [][]byte{command}, nil)
	if err != nil {
		return nil, err
	}
	if l.applied != nil {
		l.applied()
	}
	return results[0], nil
}

// Watch calls f after each command, before the next one is applied. f must not write.
func (r *Registry) Watch(f func()) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	r.log.applied = f
}

// CrashAfter lets the registry apply only so many more commands. Then it neither writes nor sends until its restart.
func (r *Registry) CrashAfter(commands int) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	r.log.left = commands
}

// confirm returns an error after a crash.
func (r *Registry) confirm(context.Context) error {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	if r.log.left == 0 {
		return meta.ErrUnavailable
	}
	return nil
}

// run calls lead in the background until r.stop is called.
func (r *Registry) run(lead func(context.Context) error) {
	r.CrashAfter(-1)
	ctx, cancel := context.WithCancel(r.w.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := lead(ctx); err != nil {
			r.w.T.Error(err)
		}
	})
	r.stop = func() {
		r.CrashAfter(0)
		cancel()
		running.Wait()
	}
}

// A Backup is the data of a registry at one time.
type Backup struct {
	commands [][]byte
	blobs    map[digest.Digest][]byte
}

// Backup returns the present data.
func (r *Registry) Backup() Backup {
	r.log.mu.Lock()
	commands := slices.Clone(r.log.commands)
	r.log.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	return Backup{commands, maps.Clone(r.blobs)}
}

// open stops the registry, and gives it the data of a backup in a new epoch.
func (r *Registry) open(b Backup) {
	r.close()
	db, err := meta.OpenDB(meta.DBConfig{Dir: r.w.Dir()})
	r.w.Must(err)
	indexes := make([]uint64, len(b.commands))
	for n := range indexes {
		indexes[n] = uint64(n + 1)
	}
	_, err = db.Apply(indexes, b.commands, nil)
	r.w.Must(err)
	r.log = &log{db: db, commands: slices.Clone(b.commands), left: -1}
	r.Meta = meta.NewStore(db, r.log, meta.StoreConfig{Now: r.w.Now})
	r.blobs = map[digest.Digest][]byte{}
	maps.Copy(r.blobs, b.blobs)
	r.w.Must(r.Meta.EndEpoch(r.w.T.Context(), r.w.Now()))
}

func (r *Registry) close() {
	if r.Meta != nil {
		r.stop()
		r.w.Must(r.Meta.Close())
	}
}
