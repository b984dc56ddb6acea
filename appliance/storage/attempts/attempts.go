// Package attempts keeps a scheduled job from killing its node after each start (I20, ADR 155).
//
// A job that exceeds the memory limit never returns, so the next process would find it due again. Therefore each
// attempt counts as a death in the data directory before it begins, and is taken back when it returns.
package attempts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/blobstore/durable"
)

// deathsMax is the number of deaths after which a job waits. A single one may be a power cut.
const deathsMax = 2

// A Counter counts how often the process has died during one job, since the job's last success. It is safe for
// concurrent use. Errors of the disk are only logged, because the job may be what frees the disk (I9).
type Counter struct {
	dir  *datadir.Dir
	name string
	log  *slog.Logger

	memoryLimit func() (int64, bool)

	saving sync.Mutex             // held while the file changes
	past   atomic.Pointer[deaths] // without the running attempt
}

type deaths struct {
	Count int       `json:"count"`
	Began time.Time `json:"began"` // of the last fatal attempt
}

// Open returns the counter of a job. dir may be nil if the job never runs on a schedule.
func Open(dir *datadir.Dir, job string, log *slog.Logger) *Counter {
	c := &Counter{dir: dir, name: datadir.Unfinished + job, log: log}
	c.memoryLimit = sync.OnceValues(process.MemoryLimit)

	var past deaths
	c.past.Store(&past)
	if dir == nil {
		return c
	}

	text, err := os.ReadFile(dir.Join(c.name))
	if err == nil {
		err = json.Unmarshal(text, &past)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the count of interrupted runs", "file", c.name, "err", err)
	}
	return c
}

// Waits reports whether the job must not start, because its schedule has had no time since the last fatal attempt. next
// returns the time that follows another. An attempt by a clock that was ahead delays nothing (I13).
func (c *Counter) Waits(now time.Time, next func(time.Time) time.Time) bool {
	past := c.past.Load()
	return past.Count >= deathsMax && !past.Began.After(now) && now.Before(next(past.Began.Local()))
}

// Run calls job. If the process dies before job returns or ctx ends, the next process counts a death.
func (c *Counter) Run(ctx context.Context, now time.Time, job func()) {
	c.save(ctx, func(past deaths) deaths { return deaths{past.Count + 1, now} })
	takeBack := sync.OnceFunc(func() { c.save(ctx, func(past deaths) deaths { return past }) })
	stop := context.AfterFunc(ctx, takeBack) // an orderly stop may not wait for the job

	job()

	stop()
	takeBack() // not deferred, because a panic is a death
}

// Reset forgets the deaths after a successful run.
func (c *Counter) Reset(ctx context.Context) {
	if c.past.Swap(new(deaths)).Count > 0 {
		c.save(ctx, func(deaths) deaths { return deaths{} })
	}
}

// ResetBefore forgets the deaths if they were before a successful run, which another node may have made.
func (c *Counter) ResetBefore(ctx context.Context, success time.Time) {
	if c.past.Load().Began.Before(success) {
		c.Reset(ctx)
	}
}

// Err returns an error for the status if the process has died too often.
func (c *Counter) Err() error {
	count := c.past.Load().Count
	if count < deathsMax {
		return nil
	}

	cause := "see the system log for the cause"
	if limit, limited := c.memoryLimit(); limited {
		cause = fmt.Sprintf("the memory limit of %d MiB may be too low", limit>>20)
	}
	return fmt.Errorf("%d runs were interrupted because the process died, so the next one waits for the schedule: %s",
		count, cause)
}

// save writes what the next process must find.
func (c *Counter) save(ctx context.Context, change func(past deaths) deaths) {
	c.saving.Lock()
	defer c.saving.Unlock()

	if err := c.write(change(*c.past.Load())); err != nil {
		c.log.WarnContext(ctx, "cannot save the count of interrupted runs", "file", c.name, "err", err)
	}
}

func (c *Counter) write(d deaths) error {
	if d.Count == 0 {
		err := durable.Remove(c.dir.Join(c.name)) // works on a full disk
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}

	text, err := json.Marshal(d)
	if err != nil {
		return err
	}
	return c.dir.Write(c.name, string(text))
}
